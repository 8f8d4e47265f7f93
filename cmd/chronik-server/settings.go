package main

import (
	"cmp"
	"context"
	"io"
	"log/slog"
	"os"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"chronik/actors/health"
	"chronik/protocol/config"
)

// settings combines the command line, the environment and the config file.
func settings(c *cli.Context, mode config.Mode) (*config.Settings, error) {
	hostname, _ := os.Hostname() // settings that need it report an empty one
	g := config.Given{Mode: mode, ExplicitMode: c.Command.Name == "standalone" || mode == config.RaftCluster,
		Flags: given(c), Environ: os.Environ(), Hostname: cmp.Or(os.Getenv("HOSTNAME"), hostname),
		ReadFile: readSmallFile}
	if o, ok := c.Generic(overrideFlag).(*overrides); ok {
		g.Overrides = *o
	}
	s, err := config.Load(g)
	if err != nil {
		return nil, usage("%v", err)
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
	return io.ReadAll(io.LimitReader(f, config.MaxFileSize+1))
}

const overrideFlag = "override"

// overrides collects the values of --override. A cli.StringSlice would split them at commas.
type overrides []string

func (o *overrides) Set(v string) error { *o = append(*o, v); return nil }
func (o *overrides) String() string     { return "" }

// kafkaStyle rewrites the arguments of kafka-server-start.sh: a file in the place of the command becomes --config,
// and each --override of a broker moves to the front.
func kafkaStyle(args []string) []string {
	var front, rest []string
	command := ""
	for i := 1; i < len(args); i++ {
		a := args[i]
		name, _, inline := strings.Cut(strings.TrimLeft(a, "-"), "=")
		switch o := config.FindOption(name); {
		case a == "--":
			return slices.Concat(args[:1], front, rest, args[i:])
		case strings.HasPrefix(a, "-") && name == overrideFlag:
			if !inline && i+1 < len(args) {
				i++
				a += "=" + args[i]
			} else if !inline {
				a += "="
			}
			front = append(front, a)
		case strings.HasPrefix(a, "-"):
			rest = append(rest, a)
			if o != nil && o.Type != config.TypeBoolean && !inline && i+1 < len(args) {
				i++
				rest = append(rest, args[i])
			}
		case command == "" && !known(a) && namesFile(a):
			rest = append(rest, "--config="+a)
		case command == "" && a != "standalone" && a != "raft-cluster":
			return slices.Concat(args[:1], front, rest, args[i:])
		default:
			command, rest = cmp.Or(command, a), append(rest, a)
		}
	}
	return slices.Concat(args[:min(1, len(args))], front, rest)
}

// namesFile reports whether an argument is meant as a file, and is not a mistyped command.
func namesFile(arg string) bool {
	st, err := os.Stat(arg)
	return err == nil && !st.IsDir() || strings.ContainsAny(arg, "./")
}

// logNotices logs what reading the settings has found.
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
		conditions.Raise(health.OptionIgnored, health.Condition{Subject: problem, Problem: problem, Advice: advice})
	}
}

// settingsSources says where the settings came from, for the banner.
func settingsSources(s *config.Settings) string {
	return cmp.Or(strings.Join(s.Sources, ", "), "defaults")
}
