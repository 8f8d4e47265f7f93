package term

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/urfave/cli/v2"
)

// Exit codes.
const (
	ExitRefused = 1 // an operation was refused or failed
	ExitUsage   = 2 // the command line is invalid
)

// UsageError reports an invalid command line. Its text says how to correct it.
type UsageError struct{ text string }

func (e *UsageError) Error() string { return e.text }

func Usage(format string, args ...any) error { return &UsageError{fmt.Sprintf(format, args...)} }

func WrongUsage(c *cli.Context, err error, _ bool) error {
	return Usage("%s; see %s --help", misread(err), c.Command.HelpName)
}

var longFlag = regexp.MustCompile(` for flag -([a-z-]{2,}): `)

// misread rewords an error of package flag in the style of the other usage errors.
func misread(err error) string {
	what, name, _ := strings.Cut(err.Error(), ": -")
	if len(name) > 1 {
		name = "-" + name
	}
	switch what {
	case "flag provided but not defined":
		return "unknown option -" + name
	case "flag needs an argument":
		return "-" + name + " requires a value"
	}
	return longFlag.ReplaceAllString(err.Error(), " for --$1: ")
}

// ExitError ends the program with its own exit code. Without a cause, nothing is printed.
type ExitError struct {
	Code  int
	Cause error
}

func (e *ExitError) Error() string { return fmt.Sprintf("exit code %d: %v", e.Code, e.Cause) }

func (e *ExitError) Unwrap() error { return e.Cause }
