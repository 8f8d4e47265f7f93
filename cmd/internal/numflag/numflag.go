package numflag

import (
	"errors"
	"flag"
	"regexp"
	"strconv"
	"strings"

	"github.com/urfave/cli/v2"
)

// Wrap returns flags in which integers may have leading zeros, durations may have days, and errors name the syntax.
func Wrap(flags []cli.Flag) (out []cli.Flag) {
	for _, f := range flags {
		switch f.(type) {
		case *cli.IntFlag, *cli.Int64Flag, *cli.Uint64Flag:
			f = &wrapped{f.(described), withoutZeros, "use a whole number of up to 18 digits, without separators or a unit"}
		case *cli.IntSliceFlag:
			f = &wrapped{f.(described), withoutZeros, "use whole numbers, separated by commas"}
		case *cli.DurationFlag:
			f = &wrapped{f.(described), withoutDays, "use a number with a unit, such as 500ms, 30s, 10m, 2h or 7d"}
		}
		out = append(out, f)
	}
	return out
}

// Ints returns the values of a wrapped IntSliceFlag, which Context.IntSlice does not find.
func Ints(c *cli.Context, name string) []int {
	values, _ := c.Value(name).(cli.IntSlice)
	return values.Value()
}

var leadingZeros = regexp.MustCompile(`((?:^|,)\s*[+-]?)[0_]*0_?([0-9])`)

func withoutZeros(text string) string { return leadingZeros.ReplaceAllString(text, "$1$2") }

func withoutDays(text string) string {
	days, rest, found := strings.Cut(text, "d")
	if n, err := strconv.ParseUint(days, 10, 32); found && err == nil {
		return strconv.FormatUint(24*n, 10) + "h" + rest
	}
	return text
}

type described interface {
	cli.DocGenerationFlag
	cli.VisibleFlag
}

type wrapped struct {
	described
	normalize func(string) string
	syntax    string
}

func (w *wrapped) Apply(set *flag.FlagSet) error {
	if err := w.described.Apply(set); err != nil {
		return err
	}
	for _, name := range w.Names() {
		f := set.Lookup(name)
		f.Value = value{f.Value.(flag.Getter), w}
	}
	return nil
}

type value struct {
	flag.Getter
	of *wrapped
}

func (v value) Set(text string) error {
	if v.Getter.Set(v.of.normalize(strings.TrimSpace(text))) != nil {
		return errors.New(v.of.syntax)
	}
	return nil
}
