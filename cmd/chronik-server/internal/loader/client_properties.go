package loader

import "strings"

// ParseProperties returns the entries of a client's properties file.
func ParseProperties(data []byte) (map[string]string, error) {
	lines, err := parseProperties(data)
	out := map[string]string{}
	for _, l := range lines {
		out[l.key] = strings.TrimSpace(l.value)
	}
	return out, err
}
