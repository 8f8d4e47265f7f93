// Package remedy is the table of the steps that `cluster doctor`, refusals and runbooks advise. It has no state.
//
// To advise a new step, add a row to the file of its subject, and follow it in a test. Pass the row with its arguments
// to Advise for a condition or a finding, or format it with %s in an error.
//
// # Invariants
//
//  1. Only this table spells out a command that changes something; cmd/internal/lint checks that. Text may point to a command
//     that only reads.
//  2. A Lossy row is never rendered without its loss, which the caller takes from the current state. A caller that
//     cannot see that state advises a dry run instead.
//  3. An argument stays one word for the shell, and is never taken for an option.
//  4. Names are never changed: they are part of the JSON output.
package remedy
