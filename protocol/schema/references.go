package schema

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"chronik/protocol/schema/internal/limit"
)

// Resolver returns the definition that a reference names. Parsing calls it once for each subject and version.
type Resolver func(Reference) (Definition, error)

// closure collects the direct and indirect references of a definition.
type closure struct {
	typ     Type
	resolve Resolver
	size    int
	queue   []Definition
	fetched map[Reference]string // texts by subject and version
	texts   map[string]string    // by name
	names   []string             // the keys of texts, nearest first
}

// resolveAll fetches all references of d, breadth first. Of two references with the same name, the one nearer to d wins.
func resolveAll(d Definition, r Resolver) (*closure, error) {
	c := &closure{typ: d.Type, resolve: r, size: d.Size(), queue: []Definition{d},
		fetched: map[Reference]string{}, texts: map[string]string{}}
	for i := 0; i < len(c.queue); i++ {
		own := map[string]Reference{}
		for _, ref := range c.queue[i].References {
			if other, ok := own[ref.Name]; ok && other != ref {
				return nil, fmt.Errorf("two references have the name %.200q; remove one", ref.Name)
			}
			own[ref.Name] = ref
			if err := c.add(ref); err != nil {
				return nil, fmt.Errorf("reference %.200q (subject %.200q, version %d): %w", ref.Name, ref.Subject, ref.Version, err)
			}
		}
	}
	return c, nil
}

func (c *closure) add(ref Reference) error {
	if ref.Name == "" || ref.Subject == "" {
		return errors.New("a reference needs a name, a subject and a version")
	}
	if _, ok := c.texts[ref.Name]; ok {
		return nil
	}
	if len(c.names) == MaxReferences {
		return limit.Exceeded("more than %d direct and indirect references", MaxReferences)
	}
	key := Reference{Subject: ref.Subject, Version: ref.Version}
	if _, ok := c.fetched[key]; !ok {
		if c.resolve == nil {
			return errors.New("no registry to resolve it")
		}
		d, err := c.resolve(ref)
		if err != nil {
			return err
		}
		if t := cmp.Or(d.Type, Avro); t != c.typ {
			return fmt.Errorf("its type is %s, not %s", t, c.typ)
		}
		c.fetched[key] = strings.TrimPrefix(d.Text, byteOrderMark)
		c.queue = append(c.queue, d)
		c.size += d.Size() - len(d.Text)
	}
	c.texts[ref.Name] = c.fetched[key]
	c.names = append(c.names, ref.Name)
	if c.typ != Avro || !c.repeats(len(c.names)-1) { // the other formats parse a text once for each name
		c.size += len(c.fetched[key])
	}
	if c.size > MaxTotalSize {
		return limit.Exceeded("the schema and its references exceed %d bytes", MaxTotalSize)
	}
	return nil
}

// repeats reports whether the text of reference i also has an earlier name.
func (c *closure) repeats(i int) bool {
	return slices.ContainsFunc(c.names[:i], func(name string) bool { return c.texts[name] == c.texts[c.names[i]] })
}

// distinct returns each text once, the farthest first.
func (c *closure) distinct() []string {
	var texts []string
	for i, name := range slices.Backward(c.names) {
		if !c.repeats(i) {
			texts = append(texts, c.texts[name])
		}
	}
	return texts
}
