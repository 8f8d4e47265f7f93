package recordview

import (
	"errors"
	"slices"
	"strings"

	"github.com/expr-lang/expr/vm"
	"github.com/tidwall/gjson"

	"chronik/cmd/chronik-server/admin"
)

const (
	// The budget of all conditions for one record is conditionBudget, plus conditionBudgetPerByte for its JSON.
	conditionBudget, conditionBudgetPerByte = 1 << 20, 1 << 10
	// A record's JSON may have decodedBase bytes, plus decodedPerByte for its payload.
	decodedBase, decodedPerByte = 1 << 20, 4
	// termMemory estimates the memory of a compiled term.
	termMemory = 1 << 10
)

// schemaCondition is a compiled rule of the kind CONDITION.
type schemaCondition struct {
	name    string
	program *vm.Program
}

// EnforceConditions makes Encode refuse records that break a condition of the schema, and estimates the memory that this
// takes. It fails if it cannot evaluate a condition, since skipping one would admit any record.
func (e *Encoder) EnforceConditions() (memory int, err error) {
	rules := e.Schema.RuleSet
	if rules == nil || rules.EnableAt == "NONE" {
		return 0, nil
	}
	cel := newCELCompiler(e.Schema.Type)
	for i, rule := range slices.Concat(rules.DomainRules, rules.EncodingRules) {
		onFailure, _, _ := strings.Cut(rule.OnFailure, ",") // the second action is for reads
		if rule.Disabled || rule.Mode == "READ" || onFailure == "NONE" {
			continue
		}
		condition := schemaCondition{name: rule.Name}
		if rule.Type == "CEL" && i < len(rules.DomainRules) {
			condition.program, err = cel.compileRule(rule.Expr)
		} else {
			err = errors.New("it is not a domain rule of the type CEL")
		}
		if err != nil {
			return 0, invalid("cannot check rule %q of subject %q: %v; use a serializer that runs rules", rule.Name, e.Schema.Subject, err)
		}
		e.conditions = append(e.conditions, condition)
	}
	return termMemory * cel.nodes, nil
}

// checkConditions evaluates the conditions on the decoded payload, so that they see defaults as a consumer does.
func (e *Encoder) checkConditions(payload []byte) error {
	if len(e.conditions) == 0 {
		return nil
	}
	text, err := e.parsed.Decode(e.indexes, payload, decodedBase+decodedPerByte*len(payload))
	if err != nil {
		return invalid("cannot be checked against the rules of subject %q: %w", e.Schema.Subject, err)
	}
	view := &View{Record: &admin.Record{}}
	view.parts[ValuePart].operand = operandOf(gjson.ParseBytes(text), nil)
	run := &evaluation{view: view, cel: true, spent: max(0, budget-conditionBudget-conditionBudgetPerByte*len(text))}
	for _, c := range e.conditions {
		result, err := vm.Run(c.program, run)
		if run.err != nil {
			err = run.err
		}
		if err != nil {
			return invalid("cannot be checked against rule %q of subject %q: %v", c.name, e.Schema.Subject, err)
		}
		if holds, _ := result.(bool); !holds {
			return invalid("breaks rule %q of subject %q", c.name, e.Schema.Subject)
		}
	}
	return nil
}
