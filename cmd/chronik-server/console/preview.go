package console

import "chronik/cmd/chronik-server/admin"

// preview is what a change of configs would delete. Lines is its text, and is empty for a harmless change.
type preview struct {
	Deletion admin.Deletion `json:"deletion"`
	Lines    []string       `json:"lines"`
}

func (c *call) previewTopic(in configChange) (preview, error) {
	return c.preview(admin.Changes{Topics: map[string]admin.ConfigChange{c.r.PathValue("topic"): admin.ConfigChange(in)}})
}

func (c *call) previewNode(in configChange) (preview, error) {
	id, err := c.node()
	if err != nil {
		return preview{}, err
	}
	return c.preview(admin.Changes{Nodes: map[int32]admin.ConfigChange{id: admin.ConfigChange(in)}})
}

// preview reports what a change would delete. It fails if the change would be refused, so nobody is asked to confirm it.
func (c *call) preview(x admin.Changes) (preview, error) {
	if err := c.admin.Configs.CheckChanges(c.ctx, x); err != nil {
		return preview{}, err
	}
	d, err := c.admin.Retention.PreviewDeletion(c.ctx, x)
	if err != nil {
		return preview{}, err
	}
	return preview{*d, d.Lines()}, nil
}
