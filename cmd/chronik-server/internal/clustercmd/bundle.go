package clustercmd

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"time"

	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/chronik-server/credentials"
	"chronik/cmd/chronik-server/internal/command"
	"chronik/cmd/chronik-server/internal/term"
)

// maxMetrics bounds the metrics of one node in a bundle.
const maxMetrics = 64 << 20

func bundleCommand() command.Command {
	return command.Command{
		Name: "support-bundle", Args: "[FILE]", Run: supportBundle,
		Summary: "write a zip file for a bug report, without secrets or records",
		Details: "It has versions, the doctor's findings, configs, topics, groups, transactions, links, tables and metrics.\n" +
			"What cannot be fetched is named in its manifest.json, and does not fail the command. FILE must not exist.",
		Example: "support.zip",
		Options: []command.Option{
			command.String("metrics-server", "HOST:PORT[,…]", "the metrics address of each node; without it, metrics are missing"),
		},
	}
}

func supportBundle(r *command.Run) error {
	servers := strings.FieldsFunc(r.CLI.String("metrics-server"), func(r rune) bool { return r == ',' || r == ' ' })
	for _, addr := range servers {
		if _, _, err := net.SplitHostPort(addr); err != nil || strings.ContainsAny(addr, "@/?#") {
			return term.Usage("--metrics-server: use HOST:PORT, separated by commas")
		}
	}
	if err := r.CheckSeeds(); err != nil {
		return err
	}
	now := time.Now().UTC()
	name := cmp.Or(r.CLI.Args().First(), now.Format("chronik-support-20060102-150405.zip"))
	file, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	b := &admin.Bundle{Tool: r.CLI.App.Version, Timeout: r.Timeout, MetricsServers: slices.Compact(slices.Sorted(slices.Values(servers))),
		Metrics: func(ctx context.Context, addr string) ([]byte, error) { return getMetrics(ctx, r.Credentials, addr) }}
	r.Progress.Update("collecting")
	err = b.Collect(r.Ctx, r.Client)
	if err == nil {
		err = b.WriteZip(file, now)
	}
	if err = cmp.Or(err, file.Close()); err != nil {
		_ = os.Remove(name)
		return err
	}
	return r.Show(struct {
		File    string              `json:"file"`
		Parts   []string            `json:"parts"`
		Missing []admin.MissingPart `json:"missing"`
	}{name, b.Files(), b.Missing}, func(s *term.Sheet) {
		s.Line("wrote %s with %s", name, term.Plural(len(b.Files()), "file"))
		for i, m := range b.Missing {
			if i == mostNamed {
				s.Line("and %d more; see manifest.json", len(b.Missing)-i)
				break
			}
			s.Line("missing: %s: %s", strings.TrimSpace(m.File+" "+m.Item), m.Error)
		}
		s.Line("it names hosts, topics, groups and clients; the nodes' logs are not in it")
	})
}

func getMetrics(ctx context.Context, login credentials.Credentials, addr string) ([]byte, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+addr+"/metrics", nil)
	if err != nil {
		return nil, err
	}
	// Metrics are usually public and without TLS, and then the password is not sent.
	resp, err := credentials.Credentials{}.Do(req)
	if err == nil && resp.StatusCode != http.StatusOK {
		_ = resp.Body.Close()
	}
	if err != nil || resp.StatusCode == http.StatusUnauthorized || resp.StatusCode == http.StatusBadRequest {
		resp, err = login.Do(req)
	}
	if err != nil {
		return nil, err
	}
	defer func() { _ = resp.Body.Close() }()
	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s returned %s", addr, resp.Status)
	}
	text, err := io.ReadAll(io.LimitReader(resp.Body, maxMetrics+1))
	if len(text) > maxMetrics {
		return nil, fmt.Errorf("the metrics exceed %s", term.SizeText(maxMetrics))
	}
	return text, err
}
