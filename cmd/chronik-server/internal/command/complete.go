package command

import (
	"context"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"chronik/cmd/chronik-server/admin"
)

// completionTimeout bounds how long a shell waits for names.
const completionTimeout = 3 * time.Second

// shellSafe matches the names that are offered. Clients choose group ids freely, and bash expands what it is offered.
var shellSafe = regexp.MustCompile(`^[A-Za-z0-9_.][A-Za-z0-9_.+/-]*$`)

// NameSource returns the names that may come next on a command line.
type NameSource func(*admin.Client, context.Context) ([]string, error)

// TopicNames is the NameSource of topics.
func TopicNames(c *admin.Client, ctx context.Context) ([]string, error) { return c.Topics.Names(ctx) }

// GroupNames is the NameSource of groups.
func GroupNames(c *admin.Client, ctx context.Context) (names []string, err error) {
	groups, err := c.Groups.List(ctx)
	for _, g := range groups {
		names = append(names, g.Name)
	}
	return names, err
}

// rejoin undoes bash's splitting of words at colons and equals signs, as in --bootstrap-server=host:9092.
func rejoin(words []string) (out []string) {
	separator := func(word string) bool { return word == ":" || word == "=" }
	for i, word := range words {
		if i > 0 && (separator(word) || separator(words[i-1])) {
			out[len(out)-1] += word
		} else {
			out = append(out, word)
		}
	}
	return out
}

// CompleteNames prints the completions for the argument or option value that follows words, and reports whether that
// position has any source of names. It prints nothing if the cluster cannot be queried.
func (c *Command) CompleteNames(out io.Writer, words []string) bool {
	words = rejoin(words)
	command := c
	depth := 0
	last := words[len(words)-1]
	for depth+1 < len(words) && command.Find(words[depth+1]) != nil {
		depth++
		command = command.Find(words[depth])
	}
	if command.Run != nil && (last == "-o" || last == "--output") {
		_, _ = fmt.Fprintln(out, strings.Join(formats, "\n"))
		return true
	}
	source := command.Complete
	forOption := strings.HasPrefix(last, "-") && !strings.Contains(last, "=")
	if forOption {
		source, words = nil, words[:len(words)-1]
		if s := command.spelling(strings.TrimLeft(last, "-")); s != nil {
			last = s.means
		}
		options := command.options()
		if i := slices.IndexFunc(options, func(o Option) bool { return "--"+o.name() == last }); i >= 0 {
			source = options[i].complete
		} else if last != "" && strings.TrimSuffix(command.Args, "...") == last {
			source = command.Complete
		}
	}
	if source == nil {
		return false
	}
	// This app has the command's options, but not its action, so nothing can run by mistake.
	app := &cli.App{Flags: command.flags(), HideHelp: true, Writer: io.Discard, ErrWriter: io.Discard,
		ExitErrHandler: func(*cli.Context, error) {}}
	app.Action = func(line *cli.Context) error {
		first, _, _ := strings.Cut(command.Args, " ")
		if !forOption && line.Args().Present() && !strings.Contains(first, "...") {
			return nil
		}
		offer := func(r *Run) error {
			ctx, cancel := context.WithTimeout(r.Ctx, completionTimeout)
			defer cancel()
			names, err := source(r.Client, ctx)
			for _, name := range names {
				if shellSafe.MatchString(name) && !slices.Contains(line.Args().Slice(), name) {
					_, _ = fmt.Fprintln(out, name)
				}
			}
			return err
		}
		if command.Run == nil || last == "--profile" {
			return offer(&Run{Ctx: line.Context})
		}
		return command.run(line, offer)
	}
	if words, err := c.Respell(words); err == nil {
		_ = app.Run(c.FlagsFirst(words)[depth:])
	}
	return true
}

// FishRules returns fish completion rules that call the given shell function wherever CompleteNames can offer names.
func (c *Command) FishRules(function string) (rules string) {
	c.Walk(func(path string, c *Command) {
		const seen = "__fish_seen_subcommand_from "
		rule := fmt.Sprintf("complete -c %s -n '%s' -a '(%s)'", program,
			seen+strings.ReplaceAll(path, " ", "; and "+seen), function)
		if c.Complete != nil {
			rules += rule + " -f\n"
		}
		for _, o := range c.Options {
			if o.complete != nil {
				rules += rule + " -x -l " + o.name() + "\n"
			}
		}
	})
	return rules
}
