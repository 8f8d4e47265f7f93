package suite

import (
	"slices"
	"testing"
)

func TestParse(t *testing.T) {
	for value, want := range map[string][]Name{
		"":                      {Quick},
		"all":                   {Quick, Integration, Extended, Benchmark},
		"integration":           {Integration},
		"integration, extended": {Integration, Extended},
	} {
		if got, err := parse(value); err != nil || !slices.Equal(got, want) {
			t.Errorf("parse(%q) = %v, %v; want %v", value, got, err, want)
		}
	}
	for _, value := range []string{"integraton", "quick,", "1"} {
		if got, err := parse(value); err == nil {
			t.Errorf("parse(%q) = %v; want an error", value, got)
		}
	}
}

func TestRequireSkipsOtherSuites(t *testing.T) {
	t.Setenv(Variable, "integration")
	var ran []Name
	for _, name := range all {
		t.Run(string(name), func(t *testing.T) {
			Require(t, name)
			ran = append(ran, name)
		})
	}
	if !slices.Equal(ran, []Name{Integration}) {
		t.Errorf("suites that ran: %v; want only integration", ran)
	}
}
