// Package verdict holds what the schema formats report: compatibility problems and payload errors. Their number and
// length are bounded, whatever the input.
package verdict
