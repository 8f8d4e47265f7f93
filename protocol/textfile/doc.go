// Package textfile reads text as editors and shells save it: with a byte order mark, in UTF-16, or with any line ends.
//
// Invariant: the encoding is never guessed. Without a byte order mark, the bytes stay as they are.
package textfile
