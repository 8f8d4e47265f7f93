// Package recordview makes records readable for the command line and the console: it decodes and encodes them by
// their schemas, and evaluates filters, columns and templates on them.
//
//	decoder.go, view.go    schemas by id or GUID, and one record's decoded key and value
//	encoder.go             JSON to a key or value
//	conditions.go, cel.go  the conditions of a schema's rules, and the part of CEL that they may use
//	contexts.go            the registry's context for the ids and subjects of a topic
//	expr.go                compiles expressions; evaluation.go, functions.go, number.go and instant.go have their operations
//	columns.go             chosen fields; template.go has output templates
//
// Invariants:
//  1. A record's bytes are never changed. What cannot be decoded stays bytes, with a reason.
//  2. No number passes through a float.
//  3. Every operation of an expression is charged to a budget for the record.
//  4. Errors in the user's input are admin.ErrInvalid. Results are not escaped for terminals or HTML.
package recordview
