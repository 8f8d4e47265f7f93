package e2e

import "path/filepath"

// manualPage returns the path of a page of the manual.
func manualPage(name string) string {
	return filepath.Join(root(), "cmd", "chronik-server", "docs", name)
}
