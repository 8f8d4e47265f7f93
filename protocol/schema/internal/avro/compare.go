package avro

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"chronik/protocol/schema/internal/verdict"
)

type pair struct{ reader, writer *node }

// comparer visits each pair of types once to decide, and once more to explain. Deciding alone reports nothing,
// because a union's branch may fail while another one fits.
type comparer struct {
	*verdict.Comparison
	decided   map[pair]bool
	explained map[pair]bool
	defaults  *defaults
	quiet     bool
}

// Compare checks that s reads all data of the writer's schema.
func (s *Schema) Compare(writer *Schema, into *verdict.Comparison) {
	c := comparer{Comparison: into, decided: map[pair]bool{}, explained: map[pair]bool{}, defaults: newDefaults()}
	c.decide(s.root, writer.root)
	c.reads(s.root, writer.root, "")
}

func (c *comparer) decide(r, w *node) bool {
	quiet := *c
	quiet.quiet = true
	return quiet.reads(r, w, "")
}

func (c *comparer) reads(r, w *node, path string) bool {
	seen := c.explained
	if c.quiet {
		seen = c.decided
	}
	if ok, found := seen[pair{r, w}]; found {
		return ok
	}
	if !c.Enter(4 + len(r.aliases) + len(r.fields) + len(r.branches)/4 + len(w.branches) + len(w.symbols)) {
		return false
	}
	defer c.Leave()
	seen[pair{r, w}] = true // assumed while a recursive type is being compared
	ok := c.types(r, w, path)
	seen[pair{r, w}] = ok
	return ok
}

func (c *comparer) refuse(code, path, reason, remedy string) bool {
	if !c.quiet {
		c.Refuse(code, path, reason, remedy)
	}
	return false
}

func (c *comparer) types(r, w *node, path string) bool {
	switch {
	case w.kind == kindUnion:
		ok := true
		for _, b := range w.branches {
			if r.kind != kindUnion && r.kind != b.kind && !r.matches(b) {
				ok = c.mismatch(r, w, path)
			} else {
				ok = c.reads(r, b, path) && ok
			}
		}
		return ok
	case r.kind == kindUnion:
		return c.union(r, w, path)
	case r.kind == w.kind && !r.matches(w):
		return c.refuse("NAME_MISMATCH", path, c.Changed("the name", r.name, w.name),
			c.Pick(fmt.Sprintf(`keep the name, or add "aliases": [%q]`, aliasFor(r, w)), "keep the name"))
	case !r.matches(w):
		return c.mismatch(r, w, path)
	case r.size != w.size:
		return c.refuse("FIXED_SIZE_MISMATCH", path, c.Changed("the size", strconv.Itoa(r.size), strconv.Itoa(w.size)),
			"keep the size, and add a new field with a default")
	case r.elem != nil:
		return c.reads(r.elem, w.elem, verdict.Join(path, "[]"))
	case r.kind == kindRecord:
		return c.record(r, w, path)
	}
	for _, s := range w.symbols {
		if !r.readsSymbol(s) {
			return c.refuse("MISSING_ENUM_SYMBOLS", path, fmt.Sprintf("the symbol %q was %s %s", s, c.Pick("removed from", "added to"), r),
				c.Pick(`keep it, or give the enum a "default"`, `first register a version that gives the enum a "default"`))
		}
	}
	if !c.quiet && r.kind == kindString && w.kind == kindBytes {
		c.Warn("BYTES_READ_AS_STRING", path, c.Changed("the type", r.String(), w.String())+", and bytes need not be UTF-8",
			"keep the type, and add a new field with a default")
	}
	if !c.quiet && (r.logical != w.logical || r.scale != w.scale || r.precision < w.precision) {
		c.Warn("LOGICAL_TYPE_CHANGED", path, c.Changed("the logical type", logicalType(r), logicalType(w))+
			", and stored values are not converted", "keep it, and add a new field with a default")
	}
	return true
}

// aliasFor returns the alias by which r would match w.
func aliasFor(r, w *node) string {
	if namespace(w.name) == "" && namespace(r.name) != "" {
		return "." + w.name
	}
	return w.name
}

func logicalType(n *node) string {
	if n.precision > 0 {
		return fmt.Sprintf("decimal(%d,%d)", n.precision, n.scale)
	}
	return cmp.Or(n.logical, "none")
}

func (c *comparer) mismatch(r, w *node, path string) bool {
	return c.Spend(4) && c.refuse("TYPE_MISMATCH", path, c.Changed("the type", r.String(), w.String()),
		c.Pick("keep the type, or use a union that includes it", "keep the type, and add a new field with a default"))
}

func (c *comparer) union(r, w *node, path string) bool {
	var fit, similar *node
	for _, b := range r.branches {
		if !c.Spend(len(b.aliases)) || !b.matches(w) {
			continue
		}
		similar = b
		if c.decide(b, w) && (fit == nil || b.label() == w.label()) {
			fit = b
		}
	}
	if fit != nil && !c.quiet {
		// Java's checker accepts any matching branch, but a decoder selects the branch by name.
		if taken := branch(r, w, &c.Work); c.decide(taken, w) {
			fit = taken
		} else {
			c.Warn("UNION_BRANCH_AMBIGUOUS", path, fmt.Sprintf("%s fits the branch %s, but consumers may read it as %s", w, fit, taken),
				"keep the names of the branches")
		}
	}
	if b := cmp.Or(fit, similar); b != nil {
		return c.reads(b, w, path)
	}
	return c.refuse("MISSING_UNION_BRANCH", path, fmt.Sprintf("the %s union %s has no branch for %s", c.Pick("new", "old"), r, w),
		c.Pick("add this branch to the union", "put the new type in a new field with a default"))
}

func (c *comparer) record(r, w *node, parent string) bool {
	ok := true
	for _, f := range r.fields {
		if !c.Spend(len(f.aliases)) {
			return false
		}
		path := verdict.Join(parent, f.name)
		switch from := f.sources(w); {
		case len(from) == 1 && w.fields[from[0]].name == f.name && slices.Contains(f.aliases, f.name):
			ok = c.refuse("AMBIGUOUS_ALIAS", path, "the field has its own name as an alias, which Apache Avro's checker refuses",
				c.Pick("remove the alias", "remove the alias in a version that you register under the level BACKWARD"))
		case len(from) == 1:
			ok = c.reads(f.typ, w.fields[from[0]].typ, path) && ok
		case len(from) > 1:
			ok = c.refuse("AMBIGUOUS_ALIAS", path, fmt.Sprintf("by its aliases, the field matches both %q and %q",
				w.fields[from[0]].name, w.fields[from[1]].name), c.Pick("remove the alias", "rename one of them"))
		case f.def == nil:
			ok = c.refuse("READER_FIELD_MISSING_DEFAULT_VALUE", path,
				c.Pick("the field was added without a default", "the field was removed, but has no default in the old schema"),
				c.Pick(`give it a "default", or list its former name in "aliases"`, `keep it, or first register a version that gives it a "default"`))
		case !c.quiet && !c.defaults.valid(&f):
			c.Warn("READER_FIELD_INVALID_DEFAULT_VALUE", path,
				fmt.Sprintf("the field was %s, and its default is not a valid %s, so records that lack it cannot be read", c.Pick("added", "removed"), f.typ),
				c.Pick("correct the default or the type", "keep it, or first register a version that corrects the default"))
		}
	}
	return ok
}
