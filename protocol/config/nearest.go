package config

import (
	"slices"

	"github.com/xrash/smetrics"
)

// Nearest returns the name most similar to word, or "" if none is similar.
func Nearest(word string, names []string) string {
	best, at := "", max(2, len(word)/3)+1
	for _, n := range slices.Sorted(slices.Values(names)) {
		if d := smetrics.WagnerFischer(word, n, 1, 1, 1); d < at {
			best, at = n, d
		}
	}
	return best
}

// didYouMean returns a suggestion to append to an error about an unknown name, or "".
func didYouMean(word string, names []string) string {
	if n := Nearest(word, names); n != "" {
		return "; did you mean " + n + "?"
	}
	return ""
}
