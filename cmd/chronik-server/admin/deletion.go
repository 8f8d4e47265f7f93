package admin

import (
	"fmt"
	"slices"
	"strings"

	"chronik/actors/api/admincall"
	"chronik/cmd/chronik-server/internal/term"
	"chronik/protocol/config"
)

// Deletion is what a change would delete.
type Deletion struct {
	// Warnings are about the broker configs.
	Warnings []config.Loss `json:"warnings"`
	// Topics lists the topics that have a warning or may lose records, sorted by name.
	Topics []TopicDeletion `json:"topics"`
	// Incomplete is set if the change may also affect topics that are not listed.
	Incomplete bool `json:"incomplete"`
	// Expiring has, by config, the number of groups or transactional ids that are affected now; -1 if unknown.
	Expiring map[string]int64 `json:"expiring,omitempty"`
}

// TopicDeletion is what a topic would lose at once. Records and Bytes are -1 unless all partitions were counted.
type TopicDeletion struct {
	Topic string `json:"topic"`
	// Warnings are about the change of the topic's own configs.
	Warnings []config.Loss `json:"warnings"`
	admincall.Amount
}

var unknownAmount = admincall.Amount{Records: -1, Bytes: -1}

func newDeletion() *Deletion { return &Deletion{Warnings: []config.Loss{}, Topics: []TopicDeletion{}} }

// Harmless reports whether the change is known to delete nothing, now or later.
func (d *Deletion) Harmless() bool {
	return len(d.Warnings) == 0 && len(d.Topics) == 0 && !d.Incomplete
}

// Topic returns a topic's part. It is empty if the topic is not listed.
func (d *Deletion) Topic(name string) TopicDeletion {
	i, found := slices.BinarySearchFunc(d.Topics, name, func(t TopicDeletion, name string) int {
		return strings.Compare(t.Topic, name)
	})
	if !found {
		return TopicDeletion{Topic: name, Warnings: []config.Loss{}}
	}
	return d.Topics[i]
}

// shownTopics is the number of topics that Lines names.
const shownTopics = 20

// Lines returns the warnings and amounts as text. There are none for a harmless change.
func (d *Deletion) Lines() []string {
	lines := []string{}
	for _, w := range d.Warnings {
		lines = append(lines, w.String())
		if count, ok := d.Expiring[w.Config]; ok {
			lines = append(lines, expiringLine(w.Config, count))
		}
	}
	for _, t := range d.Topics[:min(len(d.Topics), shownTopics)] {
		for _, line := range t.Lines() {
			lines = append(lines, fmt.Sprintf("topic %s: %s", t.Topic, line))
		}
	}
	if len(d.Topics) > shownTopics {
		lines = append(lines, summarize(d.Topics[shownTopics:])...)
	}
	switch {
	case d.Incomplete:
		lines = append(lines, "topics that you may not describe, or that no node has listed, are not counted")
	case len(d.Warnings) > len(d.Expiring) && len(d.Topics) == 0:
		lines = append(lines, "no topic loses records now")
	}
	return lines
}

// summarize sums up the topics that Lines does not name.
func summarize(topics []TopicDeletion) (lines []string) {
	var total TopicDeletion
	unknown := 0
	for _, t := range topics {
		if t.Records < 0 {
			unknown++
		} else {
			total.Add(t.Amount)
		}
	}
	if counted := len(topics) - unknown; counted > 0 {
		lines = append(lines, term.Plural(counted, "more topic")+": "+total.Outcome())
	}
	if unknown > 0 {
		lines = append(lines, term.Plural(unknown, "more topic")+": "+TopicDeletion{Amount: unknownAmount}.Outcome())
	}
	return lines
}

// Lines returns the topic's warnings and its Outcome, or nothing if it has no warning and loses nothing.
func (t TopicDeletion) Lines() (lines []string) {
	if t.harmless() {
		return nil
	}
	for _, w := range t.Warnings {
		lines = append(lines, w.String())
	}
	return append(lines, t.Outcome())
}

func (t TopicDeletion) harmless() bool { return len(t.Warnings) == 0 && t.Records == 0 }

// Outcome says how much is deleted.
func (t TopicDeletion) Outcome() string {
	switch {
	case t.Records < 0:
		return "an unknown number of records may be deleted now"
	case t.Records == 0:
		return "no records will be deleted now"
	}
	text := term.Plural(t.Records, "record")
	if t.UpTo {
		text = "up to " + text
	}
	if t.Bytes > 0 {
		text += " (" + term.SizeText(t.Bytes) + ")"
	}
	return text + " will be deleted now"
}
