package cluster

import (
	"errors"
	"fmt"

	"chronik/actors/node/health/remedy"
	"chronik/protocol/config"
)

// CheckDeletable returns why the topic may not be deleted, or nil.
func (t *Topic) CheckDeletable() error {
	if t.HoldsSchemas() {
		return errors.New("the schema registry's topic cannot be deleted, since its ids would be used again; " +
			"delete subjects instead")
	}
	if t.Mirror != nil && t.Mirror.State == Draining { // writes would stay fenced at the source
		return fmt.Errorf("the topic is being promoted; wait, or run %s", remedy.CancelPromotion.With(t.Mirror.Link))
	}
	return config.CheckDeletable(t.Name, t.Configs)
}

// Prunable reports whether a topic is an orphaned mirror that its link may delete at the age of PruneAfterMs. A topic with
// a table is left to an operator's deletion, which first waits for the table's last rows.
func (im *Image) Prunable(t *Topic) bool {
	if !t.Mirror.IsOrphan() {
		return false
	}
	l := im.Links[t.Mirror.Link]
	return l != nil && l.PruneAfterMs > 0 && t.CheckDeletable() == nil && !im.FillsTable(t)
}
