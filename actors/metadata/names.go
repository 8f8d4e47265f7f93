package metadata

import "strings"

// collides returns an existing topic whose name differs only in '.' and '_', or "". Names of metrics do not
// distinguish the two characters.
func (d *decider) collides(name string) string {
	if !strings.ContainsAny(name, "._") {
		return ""
	}
	if d.flat == nil {
		d.flat = map[string]string{}
		for other := range d.im.Topics {
			d.flatten(other)
		}
	}
	return d.flat[flat(name)]
}

// flatten adds a topic's name to the map of collides.
func (d *decider) flatten(name string) {
	if d.flat != nil && strings.ContainsAny(name, "._") {
		d.flat[flat(name)] = name
	}
}

func flat(name string) string { return strings.ReplaceAll(name, ".", "_") }
