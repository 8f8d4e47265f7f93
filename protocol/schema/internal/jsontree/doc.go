// Package jsontree holds JSON as a tree that keeps the order of members and the digits of numbers, which a schema's
// identity depends on. Package encoding/json checks the syntax. Depth and the number of values are bounded.
package jsontree
