package main

import (
	"cmp"
	"maps"
	"os"
	"slices"
	"strings"

	"chronik/cmd/chronik-server/internal/loader"
	"chronik/cmd/chronik-server/internal/node"
	"chronik/cmd/chronik-server/internal/term"
	"chronik/protocol/config"
)

// commandNames returns the commands, in the order of --help.
func commandNames() []string { return append(commands().Names(), "help") }

func known(name string) bool { return name == "h" || slices.Contains(commandNames(), name) }

// checkPlacement returns an error if an option of the command line is unknown, given twice, or in the
// wrong place. Values are parsed later.
func checkPlacement(args []string) error {
	s := scan{flags: map[string]string{}}
	for i := 0; i < len(args); i++ {
		a := args[i]
		switch {
		case a == "--":
			return s.finish()
		case !strings.HasPrefix(a, "-") || a == "-":
			if s.command != "" {
				if s.serves() {
					return term.Usage("%s: unexpected argument %q", s.command, a)
				}
				return nil // the command's own arguments
			}
			if s.command = a; !known(a) {
				return term.Usage("unknown command %q%s", a, suggest(a))
			}
			if len(s.flags) > 0 && !s.serves() {
				return term.Usage(notTheirs, slices.Sorted(maps.Keys(s.flags))[0], a)
			}
		default:
			used, err := s.option(args[i:])
			if err != nil {
				return err
			}
			i += used
		}
	}
	return s.finish()
}

type scan struct {
	command   string
	flags     map[string]string
	misplaced []string
}

func (s *scan) serves() bool {
	return s.command == "" || s.command == "standalone" || s.command == "raft-cluster"
}

// option records one option and returns the number of further arguments that its value took.
func (s *scan) option(args []string) (used int, err error) {
	name, value, inline := strings.Cut(strings.TrimLeft(args[0], "-"), "=")
	switch name {
	case "help", "h", "version", "v", "generate-bash-completion":
		return 0, nil
	case node.OverrideFlag, node.CheckFlag, node.DataDirFlag: // kafkaStyle has joined an override with its value
		if s.serves() {
			s.flags[name] = value
			return 0, nil
		}
	}
	o := config.FindOption(name)
	if o == nil {
		if !s.serves() {
			return 0, nil // the command checks its own options
		}
		return 0, term.Usage("unknown option --%s%s", name, optionHint(name))
	}
	if !inline {
		switch {
		case o.Type == config.TypeBoolean:
			value = "true"
		case len(args) < 2:
			return 0, term.Usage("--%s requires a value: %s", name, o.Value)
		case s.serves() && slices.Contains([]string{"--help", "-help", "-h"}, args[1]): // taking it for the value would start a broker
			return 0, term.Usage("--%s requires a value: %s\n  %s", name, o.Value, o.Doc)
		default:
			value, used = args[1], 1
		}
	}
	if _, twice := s.flags[name]; twice {
		return 0, term.Usage("--%s is specified more than once", name)
	}
	s.flags[name] = value
	if o.Raft && s.command != "raft-cluster" || !o.Raft && s.command != "" {
		s.misplaced = append(s.misplaced, name)
	}
	return used, nil
}

const notTheirs = "--%s is a broker option and does not apply to %s"

// finish reports misplaced options, and prints the correct command line. It is called at the end, when
// all options are known.
func (s *scan) finish() error {
	if len(s.misplaced) == 0 {
		return nil
	}
	name := s.misplaced[0]
	raft := config.FindOption(name).Raft
	switch {
	case raft && s.command == "raft-cluster":
		return term.Usage("--%s must come after raft-cluster:\n  %s", name, loader.CommandLine(s.command, s.flags))
	case raft:
		return term.Usage("multi-node needs raft-cluster: --%s is only valid for that command; use\n  %s",
			name, loader.CommandLine("raft-cluster", s.flags))
	case !s.serves():
		return term.Usage(notTheirs, name, s.command)
	}
	return term.Usage("--%s is a global option and must come before %s:\n  %s",
		name, s.command, loader.CommandLine(s.command, s.flags))
}

func suggest(word string) string {
	if hint, ok := kafkaHabits[word]; ok {
		return "; " + hint
	}
	best := ""
	for _, c := range commandNames() {
		if strings.Contains(c, word) || word == c+"s" {
			best = c
		}
	}
	if best == "" {
		return "; available: " + strings.Join(commandNames(), ", ")
	}
	return "; did you mean " + best + "?"
}

// kafkaStyle rewrites the arguments of kafka-server-start.sh: a file in the place of the command becomes --config,
// and each --override or --check-config of a broker moves to the front.
func kafkaStyle(args []string) []string {
	var front, rest []string
	command := ""
	for i := 1; i < len(args); i++ {
		a := args[i]
		name, _, inline := strings.Cut(strings.TrimLeft(a, "-"), "=")
		switch o := config.FindOption(name); {
		case a == "--":
			return slices.Concat(args[:1], front, rest, args[i:])
		case strings.HasPrefix(a, "-") && name == node.OverrideFlag:
			if !inline && i+1 < len(args) {
				i++
				a += "=" + args[i]
			} else if !inline {
				a += "="
			}
			front = append(front, a)
		case strings.HasPrefix(a, "-") && name == node.CheckFlag:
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
