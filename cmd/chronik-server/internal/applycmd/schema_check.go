package applycmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"chronik/protocol/schema"
	"chronik/protocol/schemaapi"
	"chronik/protocol/schemaclient"
)

// shownProblems is the number of incompatibilities that the plan names for one version.
const shownProblems = 5

// refusal is why the registry would not accept a version.
type refusal struct{ error }

// schemaChecker predicts which new versions the registry would reject. It asks the registry where possible. If the plan
// first changes a compatibility level, or adds an earlier or a referenced version, the registry cannot know, so the check
// runs locally.
type schemaChecker struct {
	ctx      context.Context
	registry *schemaclient.Client
	// levels are the compatibility levels that the plan sets, by scope.
	levels map[string]schema.Level
	// drafts are the versions that the plan adds. Until they are registered, references identify them by draftNumber.
	drafts []*version
}

// draftNumber turns an index of drafts into a version number that no subject reaches, and back.
func draftNumber(n int) int { return math.MaxInt32 - n }

// scopesOf returns the scopes from which a subject inherits its config, its own first.
func scopesOf(subject string) []string {
	scope, _ := schemaapi.SplitSubject(subject)
	return slices.Compact([]string{subject, scope, ""})
}

// check adds v to the drafts. It returns a refusal if v would be rejected, or another error if that cannot be determined.
// byRegistry is false if the check ran locally.
func (c *schemaChecker) check(v *version) (byRegistry bool, err error) {
	c.drafts = append(c.drafts, v)
	v.draft = int32(draftNumber(len(c.drafts) - 1))
	if mode, err := c.registry.Mode(c.ctx, v.of.Subject); err == nil && mode != schemaapi.ReadWrite {
		return true, refusal{fmt.Errorf("the subject is in mode %s; see --mode in chronik-server schema --help", mode)}
	}
	d, err := v.definition(c.ctx, c.registry, true)
	if err != nil {
		return true, err
	}
	isDraft := func(other *version) bool { return other != nil && other.number == 0 }
	changesLevel := func(scope string) bool { return c.levels[scope] != "" }
	if isDraft(v.previous) || slices.ContainsFunc(v.targets, isDraft) || slices.ContainsFunc(scopesOf(v.of.Subject), changesLevel) {
		return false, c.compare(v, d)
	}
	verdict, err := c.registry.Check(c.ctx, v.of.Subject, 0, d)
	switch {
	case schemaclient.Is(err, schemaapi.InvalidSchema):
		return true, refusal{err}
	case schemaclient.Is(err, schemaapi.SubjectNotFound):
		return false, c.compare(v, d)
	case err == nil && !verdict.Compatible:
		return true, refusal{fmt.Errorf("it is incompatible: %s", listProblems(verdict.Messages))}
	}
	return true, err
}

func listProblems(texts []string) string {
	return strings.Join(texts[:min(len(texts), shownProblems)], "; ")
}

// config returns the subject's config once the plan has set the levels.
func (c *schemaChecker) config(subject string) (schemaapi.Config, error) {
	config, err := c.registry.Config(c.ctx, subject)
	for _, scope := range scopesOf(subject) {
		own, errOwn := c.registry.OwnConfig(c.ctx, scope)
		if level := cmp.Or(c.levels[scope], own.Level); level != "" || errOwn != nil {
			config.Level = level
			return config, cmp.Or(err, errOwn)
		}
	}
	return config, err
}

// resolver looks references up among the drafts, and otherwise in the registry. Errors other than "not found" are also
// stored in *failure.
func (c *schemaChecker) resolver(subject string, failure *error) schema.Resolver {
	registered := c.registry.Resolver(c.ctx, subject)
	return func(ref schema.Reference) (d schema.Definition, err error) {
		if i := draftNumber(int(ref.Version)); i < len(c.drafts) {
			d, err = c.drafts[i].definition(c.ctx, c.registry, true)
			for k, inner := range d.References { // they are relative to the draft's context
				scope, name := schemaapi.SplitSubject(c.drafts[i].fullName(inner))
				d.References[k].Subject = cmp.Or(scope, ":.:") + name
			}
		} else {
			d, err = registered(ref)
		}
		if err != nil && !schemaclient.Is(err, schemaapi.SubjectNotFound, schemaapi.VersionNotFound) {
			*failure = err
		}
		return d, err
	}
}

// predecessor is a version that a new one may be compared with.
type predecessor struct {
	name string
	read func() (schema.Definition, error)
}

// predecessors returns the versions that the subject will have before v, newest first.
func (c *schemaChecker) predecessors(v *version) (all []predecessor, err error) {
	for x := v.previous; x != nil && x.number == 0; x = x.previous {
		if x.repeated {
			continue
		}
		all = append(all, predecessor{fmt.Sprint("the version on line ", x.line),
			func() (schema.Definition, error) { return x.definition(c.ctx, c.registry, true) }})
	}
	numbers, err := c.registry.Versions(c.ctx, v.of.Subject, false)
	if schemaclient.Is(err, schemaapi.SubjectNotFound) {
		return all, nil
	}
	for _, n := range slices.Backward(numbers) {
		all = append(all, predecessor{fmt.Sprint("version ", n), func() (schema.Definition, error) {
			s, err := c.registry.Version(c.ctx, v.of.Subject, n, false)
			return s.Definition, err
		}})
	}
	return all, err
}

// compare runs the checks of Chronik's registry locally.
func (c *schemaChecker) compare(v *version, d schema.Definition) error {
	var failure error
	resolve := c.resolver(v.of.Subject, &failure)
	next, err := schema.Parse(d, resolve)
	if err != nil {
		return cmp.Or[error](failure, refusal{err})
	}
	v.repeated = c.repeats(v, next, resolve)
	if v.repeated {
		return nil
	}
	config, errConfig := c.config(v.of.Subject)
	earlier, err := c.predecessors(v)
	switch {
	case err != nil || errConfig != nil || config.Level == schema.None:
		return cmp.Or(err, errConfig)
	case config.Group != "":
		return errors.New("its subject has a compatibility group")
	case !config.Level.Transitive():
		earlier = earlier[:min(len(earlier), 1)]
	}
	for _, x := range earlier {
		text, err := x.read()
		if err != nil {
			return err
		}
		previous, err := schema.ParseLax(text, resolve)
		if err != nil {
			return err
		}
		var problems []string
		for _, problem := range schema.Check(next, previous, config.Level, config.Policy).Problems {
			problems = append(problems, problem.String())
		}
		if len(problems) > 0 {
			return refusal{fmt.Errorf("it is incompatible with %s at level %s: %s", x.name, config.Level, listProblems(problems))}
		}
	}
	return nil
}

// repeats reports whether an earlier draft has the same schema. The registry then adds no version, and checks nothing.
func (c *schemaChecker) repeats(v *version, parsed *schema.Schema, resolve schema.Resolver) bool {
	v.guid = parsed.Canonical().GUID()
	for x := v.previous; x != nil && x.number == 0; x = x.previous {
		if x.guid == (schema.GUID{}) { // the registry has checked it
			d, _ := x.definition(c.ctx, c.registry, true)
			if earlier, err := schema.ParseLax(d, resolve); err == nil {
				x.guid = earlier.Canonical().GUID()
			}
		}
		if x.guid == v.guid {
			return true
		}
	}
	return false
}
