package command

import (
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"chronik/protocol/config"
)

// switches returns the options of a command and its subcommands that take no value.
func switches(c *Command) []string {
	names := []string{"help", "h"}
	for _, f := range c.flags() {
		if _, ok := f.(*cli.BoolFlag); ok {
			names = append(names, f.Names()...)
		}
	}
	for _, sub := range c.Subcommands {
		names = append(names, switches(&sub)...)
	}
	return names
}

// FlagsFirst allows the options of a subcommand anywhere after the command, by moving them before the other
// arguments, where cli expects them.
func (c *Command) FlagsFirst(args []string) []string {
	at := commandAt(args)
	if at < 0 {
		return args
	}
	command := c.Find(args[at])
	if command == nil || command.NodeHelp != nil {
		return args
	}
	valueless := switches(command)
	var flags, rest []string
	help := false
	for i := at + 1; i < len(args); i++ {
		a := args[i]
		if a == "--" { // the rest are arguments, even if they begin with a dash
			flags, rest = append(flags, a), append(rest, args[i+1:]...)
			break
		}
		if !strings.HasPrefix(a, "-") || a == "-" {
			rest = append(rest, a)
			continue
		}
		flags = append(flags, a)
		help = help || slices.Contains([]string{"help", "h"}, strings.TrimLeft(a, "-"))
		switch {
		case strings.Contains(a, "=") || slices.Contains(valueless, strings.TrimLeft(a, "-")):
		case i+1 < len(args):
			i++
			flags = append(flags, args[i])
		default: // its value is missing, and it must not take an argument instead
			rest = rest[:commandDepth(command, rest)]
		}
	}
	depth := commandDepth(command, rest)
	if help { // cli would take an argument for a help topic
		rest = rest[:depth]
	}
	return slices.Concat(args[:at+1], rest[:depth], flags, rest[depth:])
}

// commandDepth returns how many of the words after a command are in the place of subcommands.
func commandDepth(c *Command, words []string) (n int) {
	for ; n < len(words) && c != nil && len(c.Subcommands) > 0; n++ {
		c = c.Find(words[n])
	}
	return n
}

// commandAt returns the index of the command in args, or -1 if there is none.
func commandAt(args []string) int {
	for i := 1; i < len(args); i++ {
		if !strings.HasPrefix(args[i], "-") {
			return i
		}
		name, _, inline := strings.Cut(strings.TrimLeft(args[i], "-"), "=")
		if o := config.FindOption(name); o != nil && !inline && o.Type != config.TypeBoolean {
			i++
		}
	}
	return -1
}
