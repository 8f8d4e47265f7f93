package console

import "chronik/cmd/chronik-server/admin"

// revertible returns the response to a change of configs.
func revertible(r admin.Revert) done {
	out := done{RevertCommand: r.Line(), RevertProblem: r.Problem}
	if out.RevertCommand != "" {
		out.Revert = configChange(r.Change)
	}
	return out
}
