package command

import (
	"fmt"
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

func (o Option) help() string { return HelpEntry(o.entry()) }

// entry returns the option's syntax and its meaning.
func (o Option) entry() (head, text string) {
	head, text = "--"+o.name(), o.Flag.GetUsage()
	for _, alias := range o.Flag.Names()[1:] {
		head = "-" + alias + ", " + head
	}
	if o.fallback != "" {
		text += " (default: " + o.fallback + ")"
	}
	return strings.TrimSpace(head + " " + o.value), text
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

// sentence returns the summary as a sentence.
func (c *Command) sentence() string { return strings.ToUpper(c.Summary[:1]) + c.Summary[1:] + "." }

// describe returns the part of the help that is specific to the command.
func (c *Command) describe(path string) string {
	text := c.synopsis(path) + "\n\n" + c.sentence() + "\n"
	if c.Details != "" {
		text += "\n" + c.Details + "\n"
	}
	options := ""
	for _, o := range c.options() {
		options += o.help()
	}
	text += section("Commands", c.List()) + section("Options", options)
	spellings := spellingsHelp(c.Spellings) + spellingsHelp(c.sharedSpellings())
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
	text := c.describe(path) + "\n"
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
