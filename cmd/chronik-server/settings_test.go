package main

import (
	"strings"
	"testing"
)

func TestKafkaStyleArguments(t *testing.T) {
	for given, want := range map[string]string{
		"server.properties":                            "--config=server.properties",
		"a/b --override x=1,2 --override=y=":           "--override=x=1,2 --override=y= --config=a/b",
		"--data-dir ./d s.properties raft-cluster":     "--data-dir ./d --config=s.properties raft-cluster",
		"raft-cluster --join h.example:1 --override a": "--override=a raft-cluster --join h.example:1",
		"--rack --override standalone":                 "--rack --override standalone",
		"--override":                                   "--override=",
		"stnadalone":                                   "stnadalone",
		"verify-log ./data --override x":               "verify-log ./data --override x",
	} {
		if got := strings.Join(kafkaStyle(strings.Fields("server " + given))[1:], " "); got != want {
			t.Errorf("%s: got %q, want %q", given, got, want)
		}
	}
}
