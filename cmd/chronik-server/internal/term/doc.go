// Package term owns what commands print: tables, JSON and YAML, progress, and errors with their exit codes.
//
// Invariants:
//  1. Text never reaches a terminal as a control sequence. Sheet and the JSON and YAML writers escape it.
//  2. JSON and YAML are lossless, and have the same fields.
//  3. It imports nothing of the project.
package term
