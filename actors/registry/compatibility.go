package registry

import (
	"fmt"
	"slices"

	"chronik/protocol/schema"
	"chronik/protocol/schemaapi"
)

const maxMessages = 20

// compare checks a candidate against the last of some versions, or against all if its level is transitive.
func (x *execution) compare(c *candidate, versions []*row) (problems, warnings []string, err error) {
	next, err := x.parse(schema.Parse, x.context, c.Definition)
	if err != nil || c.config.Level == schema.None {
		return nil, nil, err
	}
	group, own := c.config.Group, c.inheriting(c.Definition, x.latestDefinition())
	for _, v := range slices.Backward(versions) {
		s, err := x.state.schemaOf(v)
		if err != nil {
			return nil, nil, err
		}
		if group != "" && property(s.definition(), group) != property(own, group) {
			continue
		}
		previous, err := x.parseStored(s)
		if err != nil {
			return nil, nil, err
		}
		report := schema.Check(next, previous, c.config.Level, c.config.Policy)
		problems = appendMessages(problems, "", v, report.Problems)
		warnings = appendMessages(warnings, schemaapi.WarningPrefix, v, report.Warnings)
		if len(problems) > 0 || !c.config.Level.Transitive() {
			break
		}
	}
	return problems, warnings, nil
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
