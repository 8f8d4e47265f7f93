package command

import (
	"cmp"
	"slices"
	"strings"
	"unicode"

	"github.com/urfave/cli/v2"

	"chronik/cmd/chronik-server/credentials"
	"chronik/cmd/chronik-server/internal/term"
)

// Spelling is how rpk, kcat or Kafka's tools write something. In the constructors, names is a list such as "-n --num".
type Spelling struct {
	names []string
	// means is an option ("--max"), one with its value ("--output=json"), or a word of Command.Args.
	means   string
	convert func(value string) (option string, err error)
	hint    string
}

// Alias maps names to means: an option, an option with a fixed value, or an argument. If means is empty, the names are
// accepted and ignored.
func Alias(names, means string) Spelling { return Spelling{names: strings.Fields(names), means: means} }

// Converted is an Alias whose value is translated by convert into --NAME[=VALUE]. means is shown in the help, and must
// begin with an option.
func Converted(names, means string, convert func(value string) (string, error)) Spelling {
	return Spelling{names: strings.Fields(names), means: means, convert: convert}
}

// Refused is a spelling that is ambiguous or has no equivalent. hint continues a sentence that begins with its name.
func Refused(names, hint string) Spelling { return Spelling{names: strings.Fields(names), hint: hint} }

// commonAliases maps a subcommand name to the aliases that it has under every parent.
var commonAliases = map[string][]string{"list": {"ls"}, "delete": {"rm"}, "describe": {"show"}}

// commonSpellings apply to every command that has the target option, unless the command uses the same name itself.
var commonSpellings = []Spelling{
	Converted("-b --brokers --broker-list --bootstrap-servers", "--bootstrap-server", func(list string) (string, error) {
		return "--bootstrap-server=" + credentials.ParseServers(list), nil
	}),
	Alias("-F --consumer.config --producer.config", "--command-config"),
	Alias("--tls-enabled", "--tls"),
	Alias("--tls-truststore", "--tls-ca"),
	Alias("-J --json", "--output=json"),
	Converted("--format", "--output", func(format string) (string, error) {
		if format == "text" {
			format = "table"
		}
		return "--output=" + format, nil
	}),
	Alias("--no-confirm", "--yes"),
	Alias("--dry", "--dry-run"),
	Alias("-t", "--topic"),
	Alias("-g", "--group"),
	Alias("-p", "--partition"),
	Refused("-X --command-property --consumer-property --producer-property",
		"is not supported; use -b for the address, and --command-config FILE for a client's properties"),
	Refused("--user --username", "is ambiguous; to log in, use --sasl-user"),
	Refused("--password --sasl-password", "would show the password to other users of this machine; "+
		"name a file instead (see --help)"),
	Refused("--zookeeper", "is not supported; use --bootstrap-server"),
}

func (c *Command) aliases() []string { return slices.Concat(c.Aliases, commonAliases[c.Name]) }

// flag returns an option by any of its own names, or nil.
func (c *Command) flag(name string) cli.DocGenerationFlag {
	for _, f := range c.flags() {
		if slices.Contains(f.Names(), name) {
			return f.(cli.DocGenerationFlag)
		}
	}
	return nil
}

func splitOption(word string) (name, value string, inline bool) {
	return strings.Cut(strings.TrimLeft(word, "-"), "=")
}

func isOption(word string) bool { return len(word) > 1 && word[0] == '-' }

// spelling returns the Spelling for an option name, or nil if the name is not an alternative spelling.
func (c *Command) spelling(name string) *Spelling {
	for _, s := range slices.Concat(c.Spellings, c.sharedSpellings()) {
		if slices.Contains(s.names, "-"+name) || slices.Contains(s.names, "--"+name) {
			return &s
		}
	}
	return nil
}

// takesValue reports whether an option of c, or else of its subcommands, is followed by a value.
func (c *Command) takesValue(name string) bool {
	if s := c.spelling(name); s != nil {
		if s.convert != nil || !isOption(s.means) {
			return s.means != ""
		}
		name = strings.TrimLeft(s.means, "-")
	}
	if f := c.flag(name); f != nil {
		return f.TakesValue()
	}
	return slices.ContainsFunc(c.Subcommands, func(sub Command) bool { return sub.takesValue(name) })
}

// leadingOptions may also come before the command.
var leadingOptions = []string{"profile", "b", "brokers", "bootstrap-server", "command-config"}

// locate finds the leaf command that words name, and returns it with its path and the remaining words. leaf is nil if
// there is none.
func (c *Command) locate(words []string) (leaf *Command, path, rest []string) {
	for leaf = c; leaf != nil && leaf.Subcommands != nil; {
		if len(words) == 0 || words[0] == "--" {
			return nil, nil, nil
		}
		n := 1
		switch name, _, inline := splitOption(words[0]); {
		case !isOption(words[0]), leaf != c && leaf.Find(name) != nil && slices.Contains(kafkaActions, words[0]):
			leaf = leaf.Find(strings.TrimPrefix(words[0], "--"))
			if leaf != nil {
				path = append(path, leaf.Name)
			}
		case leaf == c && !slices.Contains(leadingOptions, name):
			return nil, nil, nil
		default:
			if !inline && leaf.takesValue(name) {
				n = min(2, len(words))
			}
			rest = append(rest, words[:n]...)
		}
		words = words[n:]
	}
	return leaf, path, append(rest, words...)
}

// kafkaActions are the options that Kafka's tools have instead of subcommands.
var kafkaActions = []string{"--list", "--describe", "--create", "--alter", "--delete", "--reset-offsets"}

// Respell rewrites other tools' spellings in a command line. It leaves all else for the parser to judge.
func (c *Command) Respell(args []string) ([]string, error) {
	leaf, path, words := c.locate(args[1:])
	if leaf == nil && len(args) > 1 && c.Find(args[1]) != nil {
		return slices.Concat(args[:1], []string{c.Find(args[1]).Name}, args[2:]), nil
	}
	if leaf == nil || leaf.NodeHelp != nil {
		return args, nil
	}
	var first, middle, last []string
	for len(words) > 0 && words[0] != "--" {
		word := words[0]
		words = words[1:]
		if !isOption(word) {
			middle = append(middle, word)
			continue
		}
		if parts := leaf.splitShort(word); parts != nil {
			word, words = parts[0], append(parts[1:], words...)
		}
		typed, _, _ := strings.Cut(word, "=")
		name, value, hasValue := splitOption(word)
		if !hasValue && leaf.takesValue(name) {
			if len(words) == 0 && leaf.flag(name) == nil {
				return nil, leaf.withExitCode(term.Usage("%s requires a value", typed))
			} else if len(words) == 0 {
				return slices.Concat(args[:1], path, []string{word}), nil
			}
			value = words[0]
			hasValue = true
			words = words[1:]
		}
		s := cmp.Or(leaf.spelling(name), &Spelling{means: typed})
		word, err := s.apply(value, hasValue)
		switch {
		case err != nil:
			return nil, leaf.withExitCode(term.Usage("%s %v", typed, err))
		case s.means == "":
		case isOption(s.means):
			middle = append(middle, word)
		case strings.Trim(strings.Fields(leaf.Args)[0], "[].") == s.means:
			first = append(first, word)
		default:
			last = append(last, word)
		}
	}
	return slices.Concat(args[:1], path, first, middle, words, last), nil
}

// splitShort separates options that are joined as for getopt: -p3, -K:, -Ceq. It returns nil for any other word. An
// attached value must be a format or not begin with a letter, so that a mistyped long option stays an error.
func (c *Command) splitShort(word string) (parts []string) {
	known := func(name string) bool { return c.flag(name) != nil || c.spelling(name) != nil }
	if name, _, _ := splitOption(word); len(name) > 1 && known(name) {
		return nil
	}
	for i := 1; i < len(word); i++ {
		name, rest := word[i:i+1], word[i+1:]
		parts = append(parts, "-"+name)
		switch {
		case !known(name):
			return nil
		case rest == "" || !c.takesValue(name):
		case rest[0] == '=' && rest != "=", unicode.IsLetter(rune(rest[0])) && !slices.Contains(formats, rest):
			return nil
		default:
			return append(parts, rest)
		}
	}
	return parts
}

func (s *Spelling) apply(value string, hasValue bool) (string, error) {
	switch {
	case s.hint != "":
		return "", term.Usage("%s", s.hint)
	case s.convert != nil:
		return s.convert(value)
	case !hasValue:
		return s.means, nil
	case s.means == "" || strings.Contains(s.means, "="):
		return "", term.Usage("takes no value")
	case isOption(s.means):
		return s.means + "=" + value, nil
	case isOption(value):
		return "", term.Usage("requires a value; give a name that begins with a dash after --")
	}
	return value, nil
}

// spellingsHelp formats spellings for the help, omitting the ignored and refused ones.
func spellingsHelp(spellings []Spelling) (text string) {
	for _, s := range spellings {
		if names := slices.DeleteFunc(slices.Clone(s.names), func(n string) bool { return n == s.means }); s.means != "" && len(names) > 0 {
			text += HelpEntry(strings.Join(names, ", "), s.means)
		}
	}
	return text
}

// sharedSpellings returns the common spellings that apply to c.
func (c *Command) sharedSpellings() (out []Spelling) {
	own := map[string]bool{}
	for _, f := range c.flags() {
		own[f.Names()[0]] = true
	}
	for _, s := range commonSpellings {
		s.names = slices.DeleteFunc(slices.Clone(s.names), func(name string) bool {
			return own[strings.TrimLeft(name, "-")] ||
				slices.ContainsFunc(c.Spellings, func(x Spelling) bool { return slices.Contains(x.names, name) })
		})
		if target, _, _ := splitOption(cmp.Or(s.means, "--bootstrap-server")); own[target] {
			out = append(out, s)
		}
	}
	return out
}
