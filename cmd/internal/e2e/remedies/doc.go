//go:build e2e

// Package remedies follows printed advice with the real command line, in each topology in which it can appear.
//
// To add a case, write a function that provokes a fault on a site and follows the advice, and add a row to
// matrix_test.go. Afterwards, doctor must find nothing, and the site's records and settings must be intact.
package remedies
