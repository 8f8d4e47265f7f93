package command

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/urfave/cli/v2"
)

// Option is an option of a command. In the constructors, value is the placeholder that the help shows.
type Option struct {
	Flag cli.DocGenerationFlag

	value, fallback string
	complete        NameSource
}

func (o Option) name() string { return o.Flag.Names()[0] }

// Completing returns the option with completion of its value.
func (o Option) Completing(source NameSource) Option {
	o.complete = source
	return o
}

// Bool returns an option without a value.
func Bool(name, usage string) Option { return Option{Flag: &cli.BoolFlag{Name: name, Usage: usage}} }

// DryRun returns --dry-run.
func DryRun() Option { return Bool("dry-run", "only show what would change") }

// String returns an option with a text.
func String(name, value, usage string) Option { return StringOr(name, value, "", usage) }

// StringOr is String with a default.
func StringOr(name, value, fallback, usage string) Option {
	return Option{Flag: &cli.StringFlag{Name: name, Value: fallback, Usage: usage}, value: value, fallback: fallback}
}

// Int returns an option with a number. Run.Number checks its range.
func Int(name, value, usage string) Option { return IntOr(name, value, 0, usage) }

// IntOr is Int with a default, which the help shows if it is positive.
func IntOr(name, value string, fallback int64, usage string) Option {
	o := Option{Flag: &cli.Int64Flag{Name: name, Value: fallback, Usage: usage}, value: value}
	if fallback > 0 {
		o.fallback = fmt.Sprint(fallback)
	}
	return o
}

// Duration returns an option with a duration.
func Duration(name string, fallback time.Duration, usage string) Option {
	o := Option{Flag: &cli.DurationFlag{Name: name, Value: fallback, Usage: usage}, value: "DURATION"}
	if fallback > 0 {
		o.fallback = strings.NewReplacer("h0m0s", "h", "m0s", "m").Replace(fallback.String())
	}
	return o
}

// List returns an option whose values are repeated, or separated by commas.
func List(name, value, usage string) Option {
	return Option{Flag: &cli.StringSliceFlag{Name: name, Usage: usage}, value: value + "[,…]"}
}

// Repeated returns an option that may be given several times. Run.Values returns its values.
func Repeated(name, value, usage string) Option {
	return Option{Flag: &cli.GenericFlag{Name: name, Usage: usage + "; may be repeated", Value: &repeated{}}, value: value}
}

// Once is like String, but refuses a second value.
func Once(name, value, usage string) Option {
	return Option{Flag: &cli.GenericFlag{Name: name, Usage: usage, Value: &onceValue{}}, value: value}
}

// repeated is an option that may be given several times. Unlike cli's, it does not split values at commas.
type repeated []string

func (v *repeated) Set(s string) error { *v = append(*v, s); return nil }

func (v *repeated) String() string { return strings.Join(*v, " ") }

// onceValue is the value of an option that must not be repeated. Silently dropping one of two values could, for example,
// omit a Deny ACL.
type onceValue struct {
	text string
	set  bool
}

func (v *onceValue) String() string { return v.text }

func (v *onceValue) Set(text string) error {
	if v.set {
		return errors.New("the option may be given only once")
	}
	v.text, v.set = text, true
	return nil
}
