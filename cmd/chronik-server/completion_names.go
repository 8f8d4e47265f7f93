package main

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

// nameSource returns the names that may come next on a command line.
type nameSource func(*admin.Client, context.Context) ([]string, error)

func groupNames(c *admin.Client, ctx context.Context) (names []string, err error) {
	groups, err := c.Groups(ctx)
	for _, g := range groups {
		names = append(names, g.Name)
	}
	return names, err
}

func transactionNames(c *admin.Client, ctx context.Context) (names []string, err error) {
	all, err := c.Transactions(ctx)
	for _, t := range all {
		names = append(names, t.ID)
	}
	return names, err
}

var nameSources = map[string]nameSource{
	"topic": (*admin.Client).TopicNames, "group": groupNames, "transaction": transactionNames,
	"backup": (*admin.Client).BackupIDs,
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

// completeNames offers the names of topics, groups, transactions or manual pages, and reports whether one may come
// next. If the cluster cannot be asked, it offers nothing.
func completeNames(out io.Writer, words []string) bool {
	if len(words) == 2 && words[1] == "help" {
		_, _ = fmt.Fprintln(out, strings.Join(manualTopics(), "\n"))
		return true
	}
	if words = rejoin(words); len(words) < 3 {
		return false
	}
	parent, last := newApp().Command(words[1]), words[len(words)-1]
	if parent == nil || parent.Command(words[2]) == nil {
		return false
	}
	command := parent.Command(words[2])
	var source nameSource
	forOption := last == "--topic" || last == "--group"
	switch {
	case forOption:
		source, words = nameSources[last[2:]], words[:len(words)-1]
	case strings.HasPrefix(last, "-") && !strings.Contains(last, "="):
	case strings.HasPrefix(command.ArgsUsage, "TOPIC "):
		source = nameSources["topic"]
	case command.ArgsUsage != "" && command.Name != "create":
		source = nameSources[parent.Name]
	}
	if source == nil {
		return false
	}
	// This app has the command's options, but not its action, so nothing can run by mistake.
	app := &cli.App{Flags: command.Flags, HideHelp: true, Writer: io.Discard, ErrWriter: io.Discard,
		ExitErrHandler: func(*cli.Context, error) {}}
	app.Action = func(c *cli.Context) error {
		if !forOption && c.Args().Present() && !strings.HasSuffix(command.ArgsUsage, "...") {
			return nil
		}
		return operate(c, func(o *operator, c *cli.Context) error {
			ctx, cancel := context.WithTimeout(o.ctx, completionTimeout)
			defer cancel()
			names, err := source(admin.New(o.cl), ctx)
			for _, name := range names {
				if shellSafe.MatchString(name) && !slices.Contains(c.Args().Slice(), name) {
					_, _ = fmt.Fprintln(out, name)
				}
			}
			return err
		})
	}
	_ = app.Run(flagsFirst(words)[2:])
	return true
}
