package console

import "chronik/cmd/chronik-server/admin"

type taskList struct {
	Nodes []admin.NodeTasks `json:"nodes"`
}

func (c *call) listTasks() (taskList, error) {
	nodes, err := c.admin.Cluster.Tasks(c.ctx)
	return taskList{nodes}, err
}
