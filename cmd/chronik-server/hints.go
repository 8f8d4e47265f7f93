package main

import (
	"slices"

	"chronik/protocol/config"
)

// kafkaHabits maps commands that users of Kafka's scripts may try to a hint.
var kafkaHabits = map[string]string{
	"start":   "a node starts without a command: chronik-server [server.properties]",
	"consume": "use `topic consume NAME`",
	"produce": "use `topic produce NAME`",
	"stop":    "stop a node with Ctrl-C or SIGTERM",
	"format":  "there is no format step: a node formats an empty data directory when it starts",
}

// optionHint returns what to append to the error about an unknown option of a node.
func optionHint(name string) string {
	near := config.NearestOption(name)
	switch {
	case slices.Contains(config.BrokerConfigNames(), name):
		return "; set a broker config with --override " + name + "=VALUE"
	case name == "C" || name == "P" || name == "L" || name == "b":
		return "; for kcat's -C, -P and -L, use `topic consume`, `topic produce` and `topic list`"
	case name == "daemon":
		return "; a node runs in the foreground, so start it with & or a service manager; " +
			"see `chronik-server help deployment`"
	case near != "":
		return "; did you mean --" + near + "?"
	}
	return "; see chronik-server --help"
}
