package main

import (
	"slices"
	"strings"
	"testing"

	"chronik/protocol/config"
)

func TestHelpLeadsToEveryOption(t *testing.T) {
	brief, err := runLine(commands(), "--help")
	if err != nil {
		t.Fatal(err)
	}
	const command = "standalone --help"
	if !strings.Contains(brief, "chronik-server "+command) {
		t.Errorf("--help does not name %s", command)
	}
	full, err := runLine(commands(), command)
	if err != nil {
		t.Fatal(err)
	}
	named := strings.Fields(strings.ReplaceAll(brief, ",", " "))
	explained := strings.Join(strings.Fields(full), " ")
	for _, o := range config.Options {
		if !slices.Contains(named, "--"+o.Name) {
			t.Errorf("--help lacks --%s", o.Name)
		}
		for _, text := range []string{"--" + o.Name + " ", o.Doc, o.Default, "$" + o.Env} {
			if !strings.Contains(explained, text) {
				t.Errorf("%s lacks %q", command, text)
			}
		}
	}
}

func TestHelpIsNoValueOfAnOption(t *testing.T) {
	for _, help := range []string{"--help", "-h"} {
		err := checkPlacement([]string{"--rack", help})
		if err == nil || !strings.Contains(err.Error(), config.FindOption("rack").Doc) {
			t.Errorf("--rack %s: %v", help, err)
		}
	}
	if err := checkPlacement([]string{"--rack", "a", "--help"}); err != nil {
		t.Error(err)
	}
}
