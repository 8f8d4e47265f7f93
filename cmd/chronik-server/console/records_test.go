//go:build e2e

package console

import (
	"strings"
	"testing"

	"chronik/protocol/config"
)

func TestHeaderNamesKeepTheirBytes(t *testing.T) {
	t.Parallel()
	r := start(t, config.Settings{})
	r.expect(200, "POST /topics", `{"name":"t","partitions":1}`)
	long := strings.Repeat("x", maxKey-1)
	r.expect(200, "POST /topics/t/records", `{"value":null,"headers":[{"key":{"base64":"/2E="}},{"key":"`+long+`é"}]}`)
	r.says(200, "GET /topics/t/records", "", `{"key":"`+long+`","value":null}`)
	r.says(200, "GET /topics/t/records", "", `"header_keys_base64":["/2E=","eHh4`)
}
