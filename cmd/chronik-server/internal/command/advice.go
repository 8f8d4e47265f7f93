package command

import (
	"slices"
	"strings"

	"chronik/actors/node/health/remedy"
)

// offlineCommands work on a directory, and take no connection options.
var offlineCommands = []string{"verify-log", "repair", "recover"}

// Remedy adds this run's connection options to a remedy. Without them, a pasted command would change whichever cluster
// is the default.
func (r *Run) Remedy(step remedy.Remedy) remedy.Remedy {
	switch {
	case len(step.Command) == 0, len(r.arguments) == 0, slices.Contains(offlineCommands, step.Command[0]):
		return step
	case len(step.Command) > 1 && step.Command[1] == "secure": // see Command.OwnLogin
		return step.WithOptions("--bootstrap-server", r.Seeds)
	}
	return step.WithOptions(r.arguments...)
}

// Advice applies Remedy to all steps of an advice.
func (r *Run) Advice(a remedy.Advice) remedy.Advice {
	a.Remedies = slices.Clone(a.Remedies)
	for i, step := range a.Remedies {
		a.Remedies[i] = r.Remedy(step)
		a.Text = strings.ReplaceAll(a.Text, step.String(), a.Remedies[i].String())
	}
	return a
}
