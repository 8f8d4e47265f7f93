package console

import "chronik/actors/autopilot"

// autopilotStatus names the type in the OpenAPI file.
type autopilotStatus autopilot.Status

func (c *call) autopilot() (autopilotStatus, error) {
	status, err := c.admin.Autopilot(c.ctx)
	if err != nil {
		return autopilotStatus{}, err
	}
	return autopilotStatus(*status), nil
}
