//go:build e2e

package release

import (
	"debug/buildinfo"
	"path/filepath"
	"testing"
)

// checkLicenses checks that dir has a licence for each module that a program links, and for the code outside modules.
func checkLicenses(t *testing.T, dir, program string) {
	t.Helper()
	info, err := buildinfo.ReadFile(program)
	if err != nil {
		t.Fatal(err)
	}
	if len(info.Deps) == 0 {
		t.Fatalf("%s lists no modules", program)
	}
	patterns := []string{"go/LICENSE", "uPlot/uPlot.LICENSE", "unicode/LICENSE.unicode", "protobuf-imports/LICENSE",
		"github.com/minio/minio-go/v7/NOTICE", "public-suffix-list/LICENSE", "public-suffix-list/NOTICE"}
	for _, module := range info.Deps {
		patterns = append(patterns, module.Path+"/*LICEN[CS]E*")
	}
	for _, pattern := range patterns {
		if found, _ := filepath.Glob(filepath.Join(dir, pattern)); len(found) == 0 {
			t.Errorf("%s is shipped without %s", filepath.Base(program), pattern)
		}
	}
}
