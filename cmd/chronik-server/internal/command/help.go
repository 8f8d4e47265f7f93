package command

import (
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"chronik/cmd/chronik-server/credentials"
	"chronik/cmd/chronik-server/internal/term"
)

// The widths of the two columns of the help, in characters.
const headWidth, textWidth = 32, 80

// HelpEntry formats a command or an option. Each of the texts begins a line.
func HelpEntry(head string, texts ...string) (entry string) {
	if utf8.RuneCountInString(head) > headWidth {
		entry, head = "  "+head+"\n", ""
	}
	for _, text := range texts {
		for _, line := range term.Wrap(text, textWidth) {
			entry += fmt.Sprintf("  %-*s  %s\n", headWidth, head, line)
			head = ""
		}
	}
	return entry
}

func (o Option) help() string {
	head, text := "--"+o.name(), o.Flag.GetUsage()
	for _, alias := range o.Flag.Names()[1:] {
		head = "-" + alias + ", " + head
	}
	if o.fallback != "" {
		text += " (default: " + o.fallback + ")"
	}
	return HelpEntry(strings.TrimSpace(head+" "+o.value), text)
}

func (c *Command) synopsis(path string) string {
	if c.Subcommands != nil {
		return path + " COMMAND"
	}
	return strings.TrimSpace(path + " " + c.Args)
}

// List returns the subcommands with their summaries.
func (c *Command) List() (list string) {
	for _, sub := range c.Subcommands {
		text := sub.Summary
		if sub.Subcommands != nil {
			text += ": " + strings.Join(sub.Names(), ", ")
		}
		list += HelpEntry(sub.synopsis(sub.Name), text)
	}
	return list
}

func section(title, body string) string {
	if body == "" {
		return ""
	}
	return "\n" + title + "\n" + body
}

// describe returns the text that --help and the reference share. Options that also appear unchanged in common are omitted.
func (c *Command) describe(path string, common []Option) string {
	text := fmt.Sprintf("%s\n\n%s%s.\n", c.synopsis(path), strings.ToUpper(c.Summary[:1]), c.Summary[1:])
	if c.Details != "" {
		text += "\n" + c.Details + "\n"
	}
	if c.NodeHelp != nil {
		return text + "\n" + program + " --help lists the options.\n"
	}
	options := ""
	for _, o := range c.options() {
		if !slices.ContainsFunc(common, func(x Option) bool { return x.help() == o.help() }) {
			options += o.help()
		}
	}
	text += section("Commands", c.List()) + section("Options", options)
	spellings := spellingsHelp(c.Spellings)
	if common == nil {
		spellings += spellingsHelp(c.sharedSpellings())
	}
	if aliases := c.aliases(); len(aliases) > 0 {
		spellings = HelpEntry(strings.Join(aliases, ", "), c.Name) + spellings
	}
	text += section("Other spellings", spellings)
	if c.Example != "" {
		text += section("Example", "  "+path+" "+c.Example+"\n")
	}
	return text
}

func (c *Command) help(path string) string {
	if c.NodeHelp != nil {
		return c.NodeHelp()
	}
	text := c.describe(path, nil) + "\n"
	if c.takesCredentials() {
		text += credentials.Help() + "\n"
	}
	if c.Subcommands != nil {
		text += path + " COMMAND --help lists the options of a command.\n"
	} else if c.FailureCode == 0 {
		text += "Exit codes: 1 if the operation was rejected or failed, 2 for a usage error.\n"
	}
	return text + "See also: " + program + " help cli\n"
}

// Reference returns the manual's description of all commands below c, in Markdown.
func (c *Command) Reference() string {
	var b strings.Builder
	b.WriteString("| Command | Purpose |\n|---|---|\n")
	for _, sub := range c.Subcommands {
		fmt.Fprintf(&b, "| [`%s`](#%[1]s) | %s |\n", sub.Name, sub.Summary)
	}
	b.WriteString("\n## Common options\n\nEvery command that connects to a node takes these. " +
		"Its section lists one only if it differs.\n\n```text\n")
	common := (&Command{Run: func(*Run) error { return nil }}).options()
	for _, o := range common {
		b.WriteString(o.help())
	}
	b.WriteString("\n" + credentials.Help() +
		section("Other spellings, where a command has the option", spellingsHelp(commonSpellings)) + "```\n")
	c.Walk(func(path string, c *Command) {
		fmt.Fprintf(&b, "\n##%s %s\n\n```text\n%s```\n", strings.Repeat("#", strings.Count(path, " ")), path,
			c.describe(program+" "+path, common))
	})
	return b.String()
}
