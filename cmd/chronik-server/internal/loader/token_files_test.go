package loader

import (
	"slices"
	"strings"
	"testing"

	"chronik/protocol/config"
)

func TestLinkTokenFiles(t *testing.T) {
	load := func(files string) (*config.Settings, error) {
		return Load(Given{Mode: config.Standalone, Flags: map[string]string{"data-dir": "data", "link-token-files": files}})
	}
	if s, err := load("/run/a, /run//b,"); err != nil || !slices.Equal(s.LinkTokenFiles, []string{"/run/a", "/run/b"}) {
		t.Errorf("got %+v, %v", s, err)
	}
	if _, err := load("/run/a,b"); err == nil || !strings.Contains(err.Error(), "not an absolute path") {
		t.Errorf("a relative path: %v", err)
	}
}
