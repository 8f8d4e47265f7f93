package main

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"chronik/protocol/config"
)

// usageError reports an invalid command line. Its text says how to correct it.
type usageError struct{ text string }

func (e *usageError) Error() string { return e.text }

func usage(format string, args ...any) error { return &usageError{fmt.Sprintf(format, args...)} }

// commandNames are the commands, in the order of --help.
var commandNames = []string{"standalone", "raft-cluster", "cluster", "topic", "group", "transaction", "backup", "user", "acl", "quota", "fault", "version", "completion", "verify-log", "repair", "recover", "help"}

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
					return usage("%s: unexpected argument %q", s.command, a)
				}
				return nil // the command's own arguments
			}
			if s.command = a; !known(a) {
				return usage("unknown command %q%s", a, suggest(a))
			}
			if len(s.flags) > 0 && !s.serves() {
				return usage(notTheirs, slices.Sorted(maps.Keys(s.flags))[0], a)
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
	case overrideFlag: // kafkaStyle has joined it with its value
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
		return 0, usage("unknown option --%s%s", name, optionHint(name))
	}
	if !inline {
		switch {
		case o.Type == config.TypeBoolean:
			value = "true"
		case len(args) < 2:
			return 0, usage("--%s requires a value: %s", name, o.Value)
		default:
			value, used = args[1], 1
		}
	}
	if _, twice := s.flags[name]; twice {
		return 0, usage("--%s is specified more than once", name)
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
		return usage("--%s must come after raft-cluster:\n  %s", name, config.CommandLine(s.command, s.flags))
	case raft:
		return usage("multi-node needs raft-cluster: --%s is only valid for that command; use\n  %s",
			name, config.CommandLine("raft-cluster", s.flags))
	case !s.serves():
		return usage(notTheirs, name, s.command)
	}
	return usage("--%s is a global option and must come before %s:\n  %s",
		name, s.command, config.CommandLine(s.command, s.flags))
}

func known(command string) bool {
	for _, c := range commandNames {
		if c == command {
			return true
		}
	}
	return command == "h"
}

func suggest(word string) string {
	if hint, ok := kafkaHabits[word]; ok {
		return "; " + hint
	}
	best := ""
	for _, c := range commandNames {
		if strings.Contains(c, word) || word == c+"s" {
			best = c
		}
	}
	if best == "" {
		return "; available: " + strings.Join(commandNames, ", ")
	}
	return "; did you mean " + best + "?"
}
