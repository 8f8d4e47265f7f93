package actors

import (
	"chronik/actors/node/background"
	"chronik/actors/node/health"
)

// CheckTasks returns the running tasks, and updates the TaskBehind conditions. Readers of the conditions call it first:
// a stuck task reports nothing itself, and a timer would wake an idle node. It is safe for concurrent use.
func (n *Node) CheckTasks() []background.Task {
	tasks := n.Tasks.List(n.Env.Clock.Monotonic())
	n.Health.Conditions.Replace(health.TaskBehind, health.TasksBehind(tasks)...)
	return tasks
}

// HealthReport returns the node's measurements, tasks and conditions. It is safe for concurrent use.
func (n *Node) HealthReport() health.Report {
	tasks := n.CheckTasks()
	report := n.Health.Report(n.Env.Clock.Monotonic())
	report.Tasks = append([]background.Task{}, tasks...) // nil would mean unknown
	return report
}
