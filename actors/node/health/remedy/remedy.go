package remedy

import (
	"fmt"
	"slices"
)

// Remedy is a step for the operator: a Row with its arguments filled in. It describes itself, so that a client can show
// the rows of a later release.
type Remedy struct {
	Name string `json:"name"`
	// Args are the values of the row's placeholders, in order.
	Args []string `json:"args,omitempty"`
	// Command holds the arguments of chronik-server, unquoted. A step without one has an Action.
	Command []string `json:"command,omitempty"`
	Action  string   `json:"action,omitempty"`
	// Placeholders are the words that the operator must still replace.
	Placeholders []string `json:"placeholders,omitempty"`
	// Loss says how much data the step gives up; "" for none.
	Loss string `json:"loss,omitempty"`
}

// Is reports whether the remedy was made from a row.
func (r Remedy) Is(e Entry) bool { return r.Name == e.Row().Name }

// WithOptions returns the remedy with more options for its command, such as those of a connection.
func (r Remedy) WithOptions(options ...string) Remedy {
	if len(r.Command) == 0 {
		return r
	}
	end := slices.Index(r.Command, "--")
	if end < 0 {
		end = len(r.Command)
	}
	r.Command = slices.Concat(r.Command[:end], options, r.Command[end:])
	return r
}

// String returns the step for use in a sentence: the action, or the command in backquotes.
func (r Remedy) String() string {
	text := r.Action
	if len(r.Command) > 0 {
		text = "`" + r.commandLine() + "`"
	}
	if r.Loss != "" {
		text += " (gives up " + r.Loss + ")"
	}
	return text
}

// Line returns the command for an indented line of its own. A loss follows on the next line.
func (r Remedy) Line() string {
	if r.Loss != "" {
		return r.commandLine() + "\nThis gives up " + r.Loss + "."
	}
	return r.commandLine()
}

func (r Remedy) commandLine() string { return "chronik-server " + shellWords(r.Command) }

// Advice is a sentence for the operator, and the remedies that it names, in the same order.
type Advice struct {
	Text     string   `json:"text"`
	Remedies []Remedy `json:"remedies,omitempty"`
}

// Advise formats like fmt.Sprintf, and keeps the remedies of all arguments of the types Remedy and Advice. Name the
// least destructive one first.
func Advise(format string, args ...any) Advice {
	a := Advice{Text: fmt.Sprintf(format, args...)}
	for _, arg := range args {
		switch arg := arg.(type) {
		case Remedy:
			a.Remedies = append(a.Remedies, arg)
		case Advice:
			a.Remedies = append(a.Remedies, arg.Remedies...)
		case Entry:
			panic("BUG: remedy " + arg.Row().Name + " lacks its arguments")
		}
	}
	return a
}

func (a Advice) String() string { return a.Text }

// Find returns the first of some remedies that was made from a row.
func Find(remedies []Remedy, e Entry) (Remedy, bool) {
	i := slices.IndexFunc(remedies, func(r Remedy) bool { return r.Is(e) })
	if i < 0 {
		return Remedy{}, false
	}
	return remedies[i], true
}
