package cluster

import (
	"slices"

	"chronik/protocol/kafka"
)

// TableColumns summarizes a table's columns for table listings.
type TableColumns struct {
	// Upgraded is set if the table has the columns kafka_diverged and kafka_type.
	Upgraded bool `json:"Upgraded,omitempty"`
	// Diverged is the name of kafka_diverged in this table.
	Diverged string `json:"Diverged,omitempty"`
	// Splits describes the newest few fields that were given an additional column, and SplitCount counts all.
	Splits     []string `json:"Splits,omitempty"`
	SplitCount int      `json:"SplitCount,omitempty"`
	// Renames and RenameCount do the same for Protobuf fields that fill a column of another name.
	Renames     []string `json:"Renames,omitempty"`
	RenameCount int      `json:"RenameCount,omitempty"`
}

// RowQuality says how many of a table's new rows are bad, and why.
type RowQuality struct {
	// Rows and Bad count the last commit's rows, and a sample of the earlier ones.
	Rows int64 `json:"Rows,omitempty"`
	Bad  int64 `json:"Bad,omitempty"`
	// Reasons holds the latest few reasons, newest first.
	Reasons []BadRowReason `json:"Reasons,omitempty"`
}

// BadRowReason counts bad or undecoded rows since their reason entered the list. Text contains no record data.
type BadRowReason struct {
	Text   string          `json:"Text"`
	Rows   int64           `json:"Rows"`
	LastAt kafka.Timestamp `json:"LastAt,omitempty"`
}

// MostlyBad reports whether more than half of the new rows are bad.
func (q RowQuality) MostlyBad() bool { return 2*q.Bad > q.Rows && len(q.Reasons) > 0 }

// After returns the quality after a commit. The last of its reasons is listed first.
func (q RowQuality) After(commit RowQuality, now kafka.Timestamp) RowQuality {
	// Earlier rows keep some weight, so that a single bad row of a quiet topic does not dominate the ratio.
	const sampleRows, maxReasons = 20, 4
	for commit.Rows > 0 && q.Rows > sampleRows {
		q.Rows /= 2
		q.Bad /= 2
	}
	q.Rows += commit.Rows
	q.Bad += commit.Bad
	q.Reasons = slices.Clone(q.Reasons)
	for _, r := range commit.Reasons {
		if i := slices.IndexFunc(q.Reasons, func(old BadRowReason) bool { return old.Text == r.Text }); i >= 0 {
			r.Rows += q.Reasons[i].Rows
			q.Reasons = slices.Delete(q.Reasons, i, i+1)
		}
		r.LastAt = now
		q.Reasons = slices.Insert(q.Reasons, 0, r)
	}
	q.Reasons = q.Reasons[:min(len(q.Reasons), maxReasons)]
	return q
}
