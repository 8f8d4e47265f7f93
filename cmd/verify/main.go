// Command verify runs every test at full size, and the checks that CI leaves out. Run it in the root of a clone,
// after sourcing .ci/env.
//
//	go run ./cmd/verify              runs what has not run on this code yet
//	go run ./cmd/verify race go      only these parts; race stands for race-1, race-2 and so on
//	go run ./cmd/verify -again race  also repeats what has run
//	go run ./cmd/verify -status      only prints the verdicts
//
// A part (parts.go) is a list of jobs that takes under 25 minutes on two cores. The result of each job is saved at once
// (verdict.go), so an interrupted part continues where it stopped.
//
// # Invariants
//
//  1. A verdict holds only for the files on which all of its jobs ran. The exit code is 0 only if each chosen part
//     has passed on the current files.
//  2. A failed job stops no other, and stays failed until the files change or -again is given.
//  3. Each test is in exactly one part, and in at most one more for each other way of building it.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"text/tabwriter"
)

func main() {
	status := flag.Bool("status", false, "run nothing; print the verdicts")
	again := flag.Bool("again", false, "discard the verdicts of the chosen parts first")
	list := flag.Bool("list", false, "print the names of the parts")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	parts, err := choose(flag.Args())
	switch {
	case err != nil:
	case *list:
		for _, p := range parts {
			fmt.Println(p.name)
		}
	default:
		err = verify(ctx, os.Stdout, parts, *status, *again)
	}
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "verify:", err)
		os.Exit(1)
	}
}

// choose returns the parts with these names or subjects, or all if there are no names.
func choose(names []string) ([]part, error) {
	all := allParts()
	if len(names) == 0 {
		return all, nil
	}
	var chosen []part
	for _, name := range names {
		found := slices.DeleteFunc(slices.Clone(all), func(p part) bool { return name != p.name && name != p.subject.name })
		if len(found) == 0 {
			return nil, fmt.Errorf("unknown part %q; -list names them, and flags come first", name)
		}
		chosen = append(chosen, found...)
	}
	return chosen, nil
}

func verify(ctx context.Context, out io.Writer, parts []part, statusOnly, again bool) error {
	code, err := currentCode()
	if err != nil {
		return err
	}
	var stopped error
	var report strings.Builder
	missing := 0
	for _, p := range parts {
		v, err := load(p.name)
		if err != nil {
			return err
		}
		if !statusOnly && stopped == nil {
			if again || v.Tree != code.Tree {
				v = newVerdict(p.name, code)
			}
			stopped = p.run(ctx, out, v)
		}
		if v.Tree != code.Tree || !v.passed() {
			missing++
		}
		report.WriteString(v.line(code))
	}
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	_, err = fmt.Fprint(table, "\nPART\tCOMMIT\tTIME\tVERDICT\n", report.String())
	if stopped == nil && missing > 0 {
		stopped = fmt.Errorf("not passed on this code: %d of %d parts", missing, len(parts))
	}
	return errors.Join(err, table.Flush(), stopped)
}
