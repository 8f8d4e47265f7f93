package command

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"chronik/cmd/chronik-server/credentials"
	"chronik/cmd/chronik-server/internal/term"
)

const pageWidth = 120

var notInAnchor = regexp.MustCompile(`[^a-z -]`)

// yesNotes qualifies --yes by the kind of confirmation.
var yesNotes = map[Confirmation]string{Ask: " (required in scripts)", Announce: " (no effect)"}

// reference builds the manual's page of commands.
type reference struct {
	page strings.Builder
	// implied options belong to every client command, and frequent ones to many. The page explains both at its top.
	implied, frequent []Option
	// explainedBy maps an option's help to the first command of the current section that has the option.
	explainedBy map[string]string
}

// Reference returns the manual's description of all commands below c, in Markdown.
func (c *Command) Reference() string {
	client := Command{Run: func(*Run) error { return nil }}
	r := reference{implied: client.options(), frequent: append(RegistryOptions(), DryRun())}
	r.contents(c)
	r.commonOptions()
	for _, top := range c.Subcommands {
		r.explainedBy = map[string]string{}
		r.command("##", top.Name, &top)
		top.Walk(func(path string, sub *Command) { r.command("###", top.Name+" "+path, sub) })
	}
	return r.page.String()
}

func (r *reference) contents(root *Command) {
	var links []string
	for _, c := range root.Subcommands {
		anchor := notInAnchor.ReplaceAllString(strings.ToLower(c.synopsis(c.Name)), "")
		links = append(links, fmt.Sprintf("[`%s`](#%s)", c.Name, strings.ReplaceAll(anchor, " ", "-")))
	}
	r.paragraph("Commands: " + strings.Join(links, ", ") + ".")
}

func (r *reference) commonOptions() {
	r.paragraph("## Common options")
	r.paragraph("Every command that connects to a node takes these. Its section lists one only if it differs.")
	r.list(optionItems(r.implied))
	r.preformatted(credentials.Help())
	r.paragraph("The following apply to the commands that name them:")
	r.list(append(optionItems(r.frequent), "`-y, --yes`: do not ask for confirmation. "+
		"Without a terminal, a command that would ask goes ahead, unless the option is marked as required."))
}

func (r *reference) command(level, path string, c *Command) {
	r.paragraph(level + " `" + c.synopsis(path) + "`")
	r.paragraph(escapeMarkdown(c.sentence()))
	for details := range strings.SplitSeq(c.Details, "\n\n") {
		// An indented list has values that nothing else on the page names, such as the kinds of faults.
		if strings.Contains(details, "\n  ") && !strings.HasPrefix(details, " ") {
			r.preformatted(details)
		}
	}
	if c.NodeHelp != nil {
		r.paragraph("It takes a [node's options](configuration.md#options).")
		return
	}
	r.list(r.options(path, c))
}

// options explains the options that are new in the section, and only names the others.
func (r *reference) options(path string, c *Command) []string {
	var own []Option
	var frequent, sources []string
	repeated := map[string][]string{}
	for _, o := range c.options() {
		name := "`--" + o.name() + "`"
		source := r.explainedBy[o.help()]
		switch {
		case c.Run != nil && o.among(r.implied):
		case o.name() == "yes":
			frequent = append(frequent, name+yesNotes[c.Confirm])
		case o.among(r.frequent):
			frequent = append(frequent, name)
		case source != "":
			if repeated[source] == nil {
				sources = append(sources, source)
			}
			repeated[source] = append(repeated[source], name)
		default:
			r.explainedBy[o.help()] = path
			own = append(own, o)
		}
	}
	var items []string
	for _, source := range sources {
		items = append(items, strings.Join(repeated[source], ", ")+": see `"+source+"`")
	}
	items = append(items, optionItems(own)...)
	if frequent != nil {
		items = append(items, strings.Join(frequent, ", "))
	}
	return items
}

func (o Option) among(options []Option) bool {
	return slices.ContainsFunc(options, func(other Option) bool { return other.help() == o.help() })
}

func optionItems(options []Option) (items []string) {
	for _, o := range options {
		head, text := o.entry()
		items = append(items, "`"+head+"`: "+escapeMarkdown(text))
	}
	return items
}

func escapeMarkdown(text string) string { return strings.ReplaceAll(text, "*", `\*`) }

func (r *reference) paragraph(text string) {
	r.page.WriteString("\n" + strings.Join(term.Wrap(text, pageWidth), "\n") + "\n")
}

func (r *reference) preformatted(text string) {
	r.page.WriteString("\n```text\n" + strings.TrimSpace(text) + "\n```\n")
}

func (r *reference) list(items []string) {
	if len(items) > 0 {
		r.page.WriteString("\n")
	}
	for _, item := range items {
		r.page.WriteString("- " + strings.Join(term.Wrap(item, pageWidth-2), "\n  ") + "\n")
	}
}
