package remedy

import (
	"regexp"
	"slices"
	"strings"

	"chronik/protocol/config"
)

// Row describes a step. It has a Command or an Action, with placeholders such as {TOPIC}. The last placeholder may
// take several values: {TOPIC...}.
type Row struct {
	Name string
	// Command is what follows the program's name: the subcommand, its arguments, and then its options.
	Command string
	// Action is an imperative, for a step that no command of ours can take.
	Action string
	// When is the state in which the step applies.
	When string
	// GivesUp is the kind of data that a Lossy row gives up.
	GivesUp string
}

// Safe is a row that keeps all data.
type Safe Row

// Lossy is a row that gives up data.
type Lossy Row

// Entry is a Safe or Lossy row.
type Entry interface{ Row() Row }

// Row implements Entry.
func (s Safe) Row() Row { return Row(s) }

// Row implements Entry.
func (l Lossy) Row() Row { return Row(l) }

// Table returns all rows.
func Table() []Entry {
	return slices.Concat(
		nodeRows,
		settingRows,
		limitRows,
		replicaRows,
		diskRows,
		topicRows,
		storeRows,
		backupRows,
		securityRows,
		linkRows,
		rescueRows,
	)
}

// With fills the placeholders in order. Those without a value, or with "", are left to the operator.
func (s Safe) With(args ...string) Remedy { return Row(s).fill(args) }

// Losing is With for a step that gives up data. loss says how much, and is printed after the words "gives up".
func (l Lossy) Losing(loss string, args ...string) Remedy {
	if loss == "" {
		panic("BUG: remedy " + l.Name + " does not say what it gives up")
	}
	r := Row(l).fill(args)
	r.Loss = loss
	return r
}

var placeholder = regexp.MustCompile(`\{[A-Z-]+(\.\.\.)?\}`)

// filler hands out the arguments of a remedy.
type filler struct{ args, open []string }

// take returns the values of the next placeholder.
func (f *filler) take(mark string) []string {
	name, n := strings.Trim(mark, "{}"), min(1, len(f.args))
	if strings.HasSuffix(name, "...") {
		n = len(f.args)
	}
	values := f.args[:n]
	f.args = f.args[n:]
	if n == 0 || values[0] == "" {
		f.open = append(f.open, name)
		return []string{name}
	}
	return values
}

func (row Row) fill(args []string) Remedy {
	f := &filler{args: args}
	r := Remedy{Name: row.Name, Args: args, Command: f.command(row.Command)}
	r.Action = placeholder.ReplaceAllStringFunc(row.Action, func(mark string) string { return shellWords(f.take(mark)) })
	if len(f.args) > 0 {
		panic("BUG: too many arguments for remedy " + row.Name)
	}
	r.Placeholders = f.open
	return r
}

func (f *filler) command(template string) []string {
	var path, arguments, options []string
	part := &path
	for _, word := range strings.Fields(template) {
		mark := placeholder.FindString(word)
		if isOption(word) {
			part = &options
		} else if mark != "" && part == &path {
			part = &arguments
		}
		if mark == word {
			*part = append(*part, f.take(mark)...)
			continue
		}
		*part = append(*part, placeholder.ReplaceAllStringFunc(word, func(mark string) string {
			return strings.Join(f.take(mark), ",")
		}))
	}
	if slices.ContainsFunc(arguments, isOption) { // a topic may be named --all
		return slices.Concat(path, options, []string{"--"}, arguments)
	}
	return slices.Concat(path, arguments, options)
}

func isOption(word string) bool { return strings.HasPrefix(word, "-") }

func shellWords(words []string) string {
	quoted := make([]string, len(words))
	for i, word := range words {
		quoted[i] = config.Quote(word)
	}
	return strings.Join(quoted, " ")
}
