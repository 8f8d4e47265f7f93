package main

import (
	"strings"
	"testing"
)

func TestKafkaHabits(t *testing.T) {
	for line, want := range map[string]string{
		"format -t id":       "no format step",
		"start":              "without a command",
		"topics --list":      "did you mean topic?",
		"acls":               "did you mean acl?",
		"-daemon":            "foreground",
		"--num.partitions=3": "--override num.partitions=VALUE",
		"--kafka-prot 1":     "did you mean --kafka-port?",
		"--frobnicate":       "see chronik-server --help",
	} {
		if err := checkPlacement(strings.Fields(line)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", line, err, want)
		}
	}
}
