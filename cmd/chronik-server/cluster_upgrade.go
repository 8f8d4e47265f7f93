package main

import (
	"context"
	"fmt"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/urfave/cli/v2"

	"chronik/actors/api"
	"chronik/actors/cluster"
	"chronik/cmd/chronik-server/internal/term"
	"chronik/protocol"
)

// nodeVersion is what a node reports about its program and the cluster's feature level.
type nodeVersion struct {
	release              string
	supported, finalized cluster.FeatureLevel
}

// upgrade shows each node's version, and raises the feature level to the highest that all of them support.
func (o *operator) upgrade(c *cli.Context) error {
	if err := arguments(c, 0, 0); err != nil {
		return err
	}
	v, err := o.look()
	if err != nil {
		return err
	}
	var text strings.Builder
	var down, behind []int32
	level, lowest, highest := cluster.Level1, cluster.FeatureLevel(1<<15-1), cluster.MaxLevel
	supported := map[int32]cluster.FeatureLevel{}
	w := tabwriter.NewWriter(&text, 0, 8, 2, ' ', 0)
	_, _ = fmt.Fprintln(w, "NODE\tADDRESS\tVERSION\tHIGHEST LEVEL")
	for _, n := range v.nodes {
		got, err := o.versionOf(n)
		if err != nil {
			down = append(down, n.id)
			_, _ = fmt.Fprintf(w, "%d\t%s\tunreachable\t-\n", n.id, term.Dash(n.addr))
			continue
		}
		supported[n.id] = got.supported
		level, lowest, highest = max(level, got.finalized), min(lowest, got.supported), max(highest, got.supported)
		_, _ = fmt.Fprintf(w, "%d\t%s\t%s\t%d\n", n.id, n.addr, got.release, got.supported)
	}
	_ = w.Flush()
	if _, err := fmt.Fprintf(o.out, "%s\ncluster feature level: %d\n", &text, level); err != nil {
		return err
	}
	for _, n := range v.nodes {
		if supported[n.id] == lowest {
			behind = append(behind, n.id)
		}
	}
	switch {
	case level >= highest:
		_, err = fmt.Fprintln(o.out, "already at the highest level; nothing to do")
		return err
	case len(down) > 0:
		return fmt.Errorf("cannot raise the feature level: unreachable nodes: %s; start them, or remove them with %s",
			term.IDText(down), o.command("remove-node ID --force"))
	case lowest <= level:
		return fmt.Errorf("cannot raise the feature level: nodes that support only level %d: %s; "+
			"restart them with a newer chronik-server first", lowest, term.IDText(behind))
	case v.quorum.err != nil:
		return fmt.Errorf("cannot raise the feature level: metadata quorum: %w", v.quorum.err)
	}
	change := fmt.Sprintf("irreversibly raise the feature level to %d", lowest)
	if err := o.confirmOnTerminal(c, change); err != nil {
		return err
	}
	if err := o.raiseLevel(lowest, c.Bool("dry-run")); err != nil {
		return err
	}
	if c.Bool("dry-run") {
		_, err = fmt.Fprintf(o.out, "dry run: the level can be raised to %d; after that, no rollback is possible\n",
			lowest)
		return err
	}
	if err := o.awaitLevel(v, lowest); err != nil {
		return err
	}
	_, err = fmt.Fprintf(o.out, "raised the cluster feature level to %d\n", lowest)
	return err
}

func (o *operator) versionOf(n *nodeView) (nodeVersion, error) {
	// The first release reports neither its version nor a feature level.
	got := nodeVersion{"first release", cluster.Level1, cluster.Level1}
	if !n.listed {
		return got, fmt.Errorf("node %d: %s", n.id, n.why)
	}
	ctx, cancel := context.WithTimeout(o.ctx, nodePatience)
	defer cancel()
	req := kmsg.NewPtrApiVersionsRequest()
	req.ClientSoftwareName, req.ClientSoftwareVersion = "chronik-cluster", "1"
	req.UnknownTags.Set(api.ReleaseTag, nil)
	resp, err := req.RequestWith(ctx, o.cl.Broker(int(n.id)))
	if err != nil {
		return got, err
	}
	if b, ok := protocol.Tag(&resp.UnknownTags, api.ReleaseTag); ok {
		got.release = term.Dash(term.Printable(string(b)))
	}
	for _, f := range resp.SupportedFeatures {
		if f.Name == cluster.ChronikVersion {
			got.supported = cluster.FeatureLevel(f.MaxVersion)
		}
	}
	for _, f := range resp.FinalizedFeatures {
		if f.Name == cluster.ChronikVersion {
			got.finalized = cluster.FeatureLevel(f.MaxVersionLevel)
		}
	}
	return got, kerr.ErrorForCode(resp.ErrorCode)
}

// raiseLevel finalizes a level. It retries a refusal, since a node that has just started may not have registered
// its new program yet.
func (o *operator) raiseLevel(to cluster.FeatureLevel, dryRun bool) error {
	update := kmsg.NewUpdateFeaturesRequestFeatureUpdate()
	update.Feature, update.MaxVersionLevel, update.UpgradeType = cluster.ChronikVersion, int16(to), 1
	return o.retry(func(ctx context.Context) (bool, error) {
		req := kmsg.NewPtrUpdateFeaturesRequest()
		req.TimeoutMillis, req.ValidateOnly = int32(callPatience/time.Millisecond), dryRun
		req.FeatureUpdates = append(req.FeatureUpdates, update)
		resp, err := req.RequestWith(ctx, o.cl)
		if err == nil {
			err = refusalOf(resp.ErrorCode, resp.ErrorMessage)
		}
		if err != nil {
			err = fmt.Errorf("raising the feature level to %d: %w", to, err)
		}
		return resp != nil && resp.ErrorCode == kerr.InvalidUpdateVersion.Code, err
	})
}

// awaitLevel waits until every node has applied the new level, so that the next command may rely on it.
func (o *operator) awaitLevel(v *view, level cluster.FeatureLevel) error {
	return o.retry(func(context.Context) (bool, error) {
		for _, n := range v.nodes {
			if got, err := o.versionOf(n); err != nil || got.finalized < level {
				return true, fmt.Errorf("raised the level to %d, but node %d has not confirmed it; check it with %s",
					level, n.id, o.command("status"))
			}
		}
		return false, nil
	})
}

// retry calls attempt until it no longer asks for a retry, or the timeout of a request is over.
func (o *operator) retry(attempt func(context.Context) (again bool, err error)) error {
	ctx, cancel := o.call()
	defer cancel()
	for {
		again, err := attempt(ctx)
		if !again {
			return err
		}
		select {
		case <-ctx.Done():
			return err
		case <-time.After(200 * time.Millisecond):
		}
	}
}
