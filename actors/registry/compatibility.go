package registry

import (
	"fmt"
	"slices"
	"weak"

	"chronik/protocol/schema"
	"chronik/protocol/schemaapi"
)

const maxMessages = 20

// compare checks that a candidate is valid, and compatible with the given versions as far as its compatibility config
// requires.
func (x *execution) compare(c *candidate, versions []*row) (problems, warnings []string, err error) {
	versions, err = x.predecessors(c, versions)
	if err != nil {
		return nil, nil, err
	}
	excerpt, context := table{}, x.context
	cost := len(c.Text) + excerpt.copyReferenced(x.state.rows, context, c.References)
	input := fmt.Append(nil, c.config.Level, c.config.Policy, fingerprint(c.Definition))
	for _, v := range versions {
		excerpt.copyVersion(x.state.rows, v)
		input = fmt.Append(input, " ", v.number)
		cost += inlineBytes // even small schemas can take long to compare
	}
	var next weak.Pointer[schema.Schema] // weak, since no budget covers it while the job waits for its next turn
	var found outcome
	out, err := x.offload(string(input), excerpt, cost, func() (_ outcome, err error) {
		parsed := next.Value()
		if parsed == nil {
			parsed, err = schema.Parse(c.Definition, excerpt.resolver(context))
			next = weak.Make(parsed)
		}
		if err != nil || len(versions) == 0 {
			return found, err
		}
		v := versions[0]
		versions = versions[1:]
		previous, err := schema.ParseLax(excerpt[v.schemaKey()].definition(), excerpt.resolver(context))
		if err != nil {
			return found, err
		}
		report := schema.Check(parsed, previous, c.config.Level, c.config.Policy)
		found.problems = appendMessages(found.problems, "", v, report.Problems)
		found.warnings = appendMessages(found.warnings, schemaapi.WarningPrefix, v, report.Warnings)
		if len(versions) > 0 && len(found.problems) == 0 {
			return found, errUnfinished
		}
		return found, nil
	})
	return out.problems, out.warnings, err
}

// predecessors returns the versions that a candidate must be compatible with, newest first.
func (x *execution) predecessors(c *candidate, versions []*row) (out []*row, err error) {
	group, own := c.config.Group, c.inheriting(c.Definition, x.latestDefinition())
	for _, v := range slices.Backward(versions) {
		if c.config.Level == schema.None || (len(out) > 0 && !c.config.Level.Transitive()) {
			break
		}
		s, err := x.state.rows.schemaOf(v)
		if err != nil {
			return nil, err
		}
		if group == "" || property(s.definition(), group) == property(own, group) {
			out = append(out, v)
		}
	}
	return out, nil
}

func appendMessages(to []string, prefix string, v *row, problems []schema.Problem) []string {
	for _, p := range problems[:min(len(problems), maxMessages-len(to))] {
		to = append(to, fmt.Sprintf("%sversion %d: %.2000s", prefix, v.number, p.String()))
	}
	return to
}

func checkCompatibility(x *execution) (verdict schemaapi.Verdict, err error) {
	versions := selected(x.state.versions[x.subject], false)
	if x.arg != "" && (len(versions) > 0 || !x.wantsLatest()) {
		v, err := x.version(false)
		if err != nil {
			return verdict, err
		}
		versions = []*row{v}
	}
	c, err := x.readCandidate(false)
	if err != nil {
		return verdict, err
	}
	problems, warnings, err := x.compare(c, versions)
	verdict.Compatible = len(problems) == 0
	if x.flag("verbose") {
		verdict.Messages = append(append([]string{}, problems...), warnings...)
	}
	return verdict, err
}
