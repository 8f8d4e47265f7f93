package table

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"chronik/actors/cluster"
	"chronik/actors/node/health"
)

// badRowsReported is how long TableBadRows stays raised after the last bad row, unless good rows clear it earlier.
const badRowsReported = 24 * time.Hour

// sortedReasons converts counts to a list, with the most frequent reason last.
func sortedReasons(counts map[string]int64) (reasons []cluster.BadRowReason) {
	for text, rows := range counts {
		reasons = append(reasons, cluster.BadRowReason{Text: clip(text), Rows: rows})
	}
	slices.SortFunc(reasons, func(a, b cluster.BadRowReason) int {
		return cmp.Or(cmp.Compare(a.Rows, b.Rows), cmp.Compare(a.Text, b.Text))
	})
	return reasons
}

// reportBadRows raises or clears TableBadRows. It uses the committed state, so the condition survives a change of
// coordinator. t may be nil.
func (c *coordinator) reportBadRows(d *trackedTable, t *cluster.Table) {
	d.badRowsTimer.Cancel()
	var left time.Duration
	if t != nil && d.inputs.config.Enabled && t.Progress.Quality.MostlyBad() {
		left = time.UnixMilli(int64(t.Progress.Quality.Reasons[0].LastAt)).Add(badRowsReported).Sub(c.node.Stamp())
	}
	if left <= 0 {
		c.node.Health.Conditions.Clear(health.TableBadRows, d.subject)
		return
	}
	// The condition omits the reasons: they reveal column names, and reading a condition needs no ACL on the topic.
	if c.node.Health.Conditions.Raise(health.TableBadRows, health.Condition{Subject: d.subject,
		Problem: fmt.Sprintf("most new rows in the table of %s are bad", d.subject),
		Advice: "correct the producers, the schema or the topic's configs; `table list` and the column kafka_error have the reasons. " +
			"This finding ends when most new rows are good, or a day after the last bad one"}) {
		c.node.Env.Log.Warn("most new table rows are bad", "topic", d.subject, "detail", t.Progress.Quality.Reasons[0].Text)
	}
	d.badRowsTimer = c.box.After(left, func() { c.requeue(d.id) })
}
