package credentials

import (
	"cmp"
	"net"
	"strings"
	"unicode"
)

func servers(p map[string]string) string {
	return ParseServers(cmp.Or(p["bootstrap.servers"], p["metadata.broker.list"]))
}

// ParseServers returns a client's list of bootstrap servers as HOST:PORT,... Java and librdkafka allow a protocol
// before each, and librdkafka has a default port.
func ParseServers(text string) string {
	list := strings.FieldsFunc(text, func(r rune) bool { return r == ',' || unicode.IsSpace(r) })
	for i, server := range list {
		if strings.HasPrefix(server, "#") { // a trailing comment must not become host names
			return strings.Join(list[:i], ",")
		}
		if _, rest, ok := strings.Cut(server, "://"); ok {
			server = rest
		}
		if !strings.Contains(server, ":") || strings.HasSuffix(server, "]") {
			server = net.JoinHostPort(strings.Trim(server, "[]"), "9092")
		}
		list[i] = server
	}
	return strings.Join(list, ",")
}
