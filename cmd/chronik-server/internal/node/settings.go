package node

import (
	"cmp"
	"context"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"

	"github.com/urfave/cli/v2"

	"chronik/actors"
	"chronik/actors/node/health"
	"chronik/cmd/chronik-server/internal/loader"
	"chronik/cmd/chronik-server/internal/term"
	"chronik/protocol/config"
	"chronik/wal/vfs"
)

// sources returns the inputs of the settings.
func sources(c *cli.Context, mode config.Mode) loader.Given {
	hostname, _ := os.Hostname() // settings that need it report an empty one
	g := loader.Given{Mode: mode, ExplicitMode: c.Command.Name == "standalone" || mode == config.RaftCluster,
		Flags: given(c), Environ: os.Environ(), Hostname: cmp.Or(os.Getenv("HOSTNAME"), hostname),
		ReadFile: readSmallFile, EvalSymlinks: filepath.EvalSymlinks, Claim: claimDir}
	if c.Bool(CheckFlag) || c.Bool(DataDirFlag) {
		g.Claim = checkWritable
	}
	if o, ok := c.Generic(OverrideFlag).(*Overrides); ok {
		g.Overrides = *o
	}
	return g
}

// settings combines the command line, the environment and the config file.
func settings(c *cli.Context, mode config.Mode) (*config.Settings, error) {
	s, err := loader.Load(sources(c, mode))
	if err != nil {
		return nil, term.Usage("%v", err)
	}
	return s, nil
}

// readSmallFile reads just enough of a file for package config to see whether it is too large.
func readSmallFile(name string) ([]byte, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }()
	return io.ReadAll(io.LimitReader(f, loader.MaxFileSize+1))
}

const OverrideFlag = "override"

// Overrides collects the values of --override. A cli.StringSlice would split them at commas.
type Overrides []string

func (o *Overrides) Set(v string) error { *o = append(*o, v); return nil }
func (o *Overrides) String() string     { return "" }

// logNotices logs the notices collected while loading the settings.
func logNotices(log *slog.Logger, s *config.Settings) {
	for _, n := range s.Notices {
		log.LogAttrs(context.Background(), n.Level, n.Message, n.Attrs...)
	}
}

// reportNotices shows the warnings about the settings in `cluster doctor`.
func reportNotices(conditions *health.Conditions, s *config.Settings) {
	for _, n := range s.Notices {
		if n.Level < slog.LevelWarn {
			continue
		}
		advice := "correct or remove the setting, and restart the node"
		var details []string
		for _, a := range n.Attrs {
			if a.Key == config.AdviceKey {
				advice = a.Value.String()
			} else {
				details = append(details, a.String())
			}
		}
		problem := n.Message + ": " + strings.Join(details, ", ")
		kind := health.OptionIgnored
		if n.SetupIgnored {
			kind = health.KafkaSetupIgnored
		}
		conditions.Raise(kind, health.Condition{Subject: problem, Problem: problem, Advice: advice})
	}
}

// settingsSources says where the settings came from, for the banner.
func settingsSources(s *config.Settings) string {
	return cmp.Or(strings.Join(s.Sources, ", "), "defaults")
}

// given returns the options that the command line contains.
func given(c *cli.Context) map[string]string {
	flags := map[string]string{}
	for _, o := range config.Options {
		switch {
		case !c.IsSet(o.Name):
		case o.Type == config.TypeBoolean:
			flags[o.Name] = map[bool]string{true: "true", false: "false"}[c.Bool(o.Name)]
		default:
			flags[o.Name] = c.String(o.Name)
		}
	}
	return flags
}

// publishHealth gives a node the facts about its process that the doctor asks for.
func publishHealth(node *actors.Node, s *config.Settings) {
	p := &health.Process{}
	p.DescriptorLimit, _ = vfs.DescriptorLimit()
	if s.Mode == config.RaftCluster {
		secret := s.ClusterSecret != "" && !s.ClusterSecretOptional
		p.Peer = &health.Port{Name: "peer", Address: s.RaftAddr, Peer: true, Authenticates: secret, Encrypts: secret}
	}
	node.Health.Process.Store(p)
	reportNotices(&node.Health.Conditions, s)
}
