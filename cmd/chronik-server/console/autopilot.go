package console

import "chronik/actors/message"

// autopilotStatus names the type in the OpenAPI file.
type autopilotStatus message.AutopilotStatus

func (c *call) autopilot() (autopilotStatus, error) {
	status, err := c.admin.Cluster.Autopilot(c.ctx)
	if err != nil {
		return autopilotStatus{}, err
	}
	return autopilotStatus(*status), nil
}
