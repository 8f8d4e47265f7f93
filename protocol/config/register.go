package config

import (
	"cmp"
	"slices"
)

// A feature declares its settings in a file of its own, from an init function.

// addBrokerRows adds broker configs. A row displaces every other entry of its name.
func addBrokerRows(rows ...row) {
	for _, r := range rows {
		brokerRows = slices.DeleteFunc(brokerRows, func(o row) bool { return o.name == r.name })
		at, _ := slices.BinarySearchFunc(brokerRows, r, func(a, b row) int { return cmp.Compare(a.name, b.name) })
		brokerRows = slices.Insert(brokerRows, at, r)
		delete(refusedBroker, r.name)
	}
}

// addOptions adds command line options, each after the last one of its group.
func addOptions(options ...Option) {
	for _, o := range options {
		at := len(Options)
		for i := range Options {
			if Options[i].Group == o.Group {
				at = i + 1
			}
		}
		Options = slices.Insert(Options, at, o)
	}
}

// rowFamilies resolve broker configs whose names are not fixed, such as listener.name.NAME.KEY.
var rowFamilies []func(name string) *row

// addRowFamily adds a function that returns the row for a name, or nil if the name is not in its family.
func addRowFamily(f func(name string) *row) { rowFamilies = append(rowFamilies, f) }

// loadSteps run after Load has read the node's identity, listeners and cluster options.
var loadSteps []func(*loader)

// addLoadStep adds a function that fills fields of Settings, and reports problems with loader.fail.
func addLoadStep(f func(*loader)) { loadSteps = append(loadSteps, f) }
