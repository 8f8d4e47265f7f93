package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// StartOpenIDProvider starts testdata/oidc, and returns its issuer. A redirect URI is for the client "console".
func StartOpenIDProvider(t *testing.T, redirectURI ...string) string {
	Needs(t, "node")
	dir := filepath.Join(Root(), "testdata", "oidc")
	if _, err := os.Stat(filepath.Join(dir, "node_modules")); err != nil {
		Unavailable(t, "the OpenID provider is not installed: cd testdata/oidc && npm ci")
	}
	port := fmt.Sprint(FreePorts(t, 1)[0])
	args := append([]string{"provider.mjs", port}, redirectURI...)
	Start(t, "provider", dir, nil, "node", args...).WaitLine(t, "^listening", time.Minute)
	return "http://127.0.0.1:" + port
}
