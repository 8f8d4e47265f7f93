// Package limit holds the bounds that all schema formats share. Stored schemas are parsed again at every start, so a
// bound on schemas may be raised, but never lowered.
package limit
