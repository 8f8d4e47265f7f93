package console

import "chronik/cmd/chronik-server/admin"

// node returns the id that the path names, or admin.AllNodes.
func (c *call) node() (int32, error) {
	text := c.r.PathValue("node")
	if text == "all" {
		return admin.AllNodes, nil
	}
	id, err := number("node", text, 32)
	return int32(id), err
}

func (c *call) nodeConfigs() (out configList, err error) {
	id, err := c.node()
	if err != nil {
		return out, err
	}
	out.Configs, err = c.admin.SearchNodeConfigs(c.ctx, id, c.query("q"))
	return out, err
}

func (c *call) alterNode(in configChange) (done, error) {
	id, err := c.node()
	if err != nil {
		return done{}, err
	}
	return done{}, c.admin.AlterNode(c.ctx, id, admin.ConfigChange(in))
}
