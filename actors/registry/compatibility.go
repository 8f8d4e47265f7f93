package registry

import (
	"fmt"
	"slices"

	"chronik/protocol/schema"
	"chronik/protocol/schemaapi"
)

const maxMessages = 20

// compare checks that a candidate is valid, and compatible with those of some versions that its config selects.
func (x *execution) compare(c *candidate, versions []*row) (problems, warnings []string, err error) {
	versions, err = x.predecessors(c, versions)
	if err != nil {
		return nil, nil, err
	}
	excerpt, context, task := table{}, x.context, x.task
	cost := len(c.Text) + excerpt.copyReferenced(x.state.rows, context, c.References)
	input := fmt.Append(nil, c.config.Level, c.config.Policy, fingerprint(c.Definition))
	for _, v := range versions {
		excerpt.copyVersion(x.state.rows, v)
		input = fmt.Append(input, " ", v.number)
		cost += inlineBytes // even small schemas can take long to compare
	}
	out, err := x.offload(string(input), excerpt, cost, func() (out outcome, err error) {
		next, err := schema.Parse(c.Definition, excerpt.resolver(context))
		if err != nil {
			return out, err
		}
		for i := 0; i < len(versions) && len(out.problems) == 0; i++ {
			if task.expired() {
				return out, errCheckTimeout
			}
			previous, err := schema.ParseLax(excerpt[versions[i].schemaKey()].definition(), excerpt.resolver(context))
			if err != nil {
				return out, err
			}
			report := schema.Check(next, previous, c.config.Level, c.config.Policy)
			out.problems = appendMessages(out.problems, "", versions[i], report.Problems)
			out.warnings = appendMessages(out.warnings, schemaapi.WarningPrefix, versions[i], report.Warnings)
		}
		return out, nil
	})
	return out.problems, out.warnings, err
}

// predecessors returns the versions that a candidate must be compatible with, newest first.
func (x *execution) predecessors(c *candidate, versions []*row) (out []*row, err error) {
	group, own := c.config.Group, c.inheriting(c.Definition, x.latestDefinition())
	for _, v := range slices.Backward(versions) {
		if c.config.Level == schema.None || len(out) > 0 && !c.config.Level.Transitive() {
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
