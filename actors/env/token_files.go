package env

// TokenFiles are the files from which cluster links may take OAuth tokens. A link's settings choose the file and who
// receives its content, so only the node's own settings can allow one.
type TokenFiles interface {
	Allows(name string) bool
	// Read reads a file, which must be allowed, and calls done once, from another goroutine.
	Read(name string, done func([]byte, error))
}
