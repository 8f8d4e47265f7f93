package config

import "strings"

// ConsoleMode says what the web console and its API may do.
type ConsoleMode string

// The modes of the console.
const (
	ConsoleOn       ConsoleMode = "on"
	ConsoleReadOnly ConsoleMode = "read-only"
	ConsoleOff      ConsoleMode = "off"
)

func (l *loader) console() {
	if l.s.Role == ControllerOnly { // the console is a Kafka client of its node
		l.s.Console = ConsoleOff
		return
	}
	switch mode := ConsoleMode(l.text("console")); mode {
	case "", ConsoleOn:
	case ConsoleReadOnly, ConsoleOff:
		l.s.Console = mode
	default:
		l.fail("%s: invalid value %q; use on, read-only or off", l.option("console").origin, mode)
	}
	for host := range strings.SplitSeq(l.text("console-hosts"), ",") {
		if host = strings.TrimSpace(host); strings.ContainsAny(host, ":/* ") {
			l.fail("%s: invalid host name %q; give it without scheme, port or wildcard",
				l.option("console-hosts").origin, host)
		} else if host != "" {
			l.s.ConsoleHosts = append(l.s.ConsoleHosts, host)
		}
	}
}
