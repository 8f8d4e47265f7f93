package linkcmd

import (
	"fmt"

	"chronik/actors/admincall"
	"chronik/actors/cluster"
	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/chronik-server/internal/term"
	"chronik/protocol/kafka"
)

// catchUp decides when the mirrors have what the source had at the first observation. A lag of 0 does not tell: it may
// be stale, and a busy source never shows it.
type catchUp struct {
	goals map[admin.TopicPartition]*catchUpGoal
}

// catchUpGoal takes the source's end from the second new contact, since the first may precede the wait.
type catchUpGoal struct {
	contact  kafka.Timestamp
	contacts int
	end      kafka.Offset
}

func (g *catchUpGoal) reached(p admincall.LinkPartitionInfo) bool {
	const needed = 2
	if g.contacts < needed && p.Contact > g.contact && p.SourceEnd >= 0 {
		g.contact, g.contacts, g.end = p.Contact, g.contacts+1, p.SourceEnd
	}
	return g.contacts == needed && p.End >= g.end
}

// observe takes a status with all partitions. It fails if waiting cannot help.
func (c *catchUp) observe(l *admincall.LinkInfo) (waiting string, err error) {
	if l.State == admincall.LinkPaused || l.State == admincall.LinkDeleted {
		return "", fmt.Errorf("link %s cannot catch up: it is %s", l.Name, l.State)
	}
	if c.goals == nil {
		c.goals = map[admin.TopicPartition]*catchUpGoal{}
	}
	behind := 0
	for _, t := range l.Topics {
		if t.State == cluster.Promoted || t.DivergedFrom != "" {
			continue
		}
		if t.Stopped > 0 {
			return "", fmt.Errorf("link %s cannot catch up: topic %s has %s", l.Name, t.Name,
				term.Plural(t.Stopped, "stopped partition"))
		}
		behind += t.PartitionCount
		for _, p := range t.Partitions {
			key := admin.TopicPartition{Topic: t.Name, Partition: p.Partition}
			if c.goals[key] == nil {
				c.goals[key] = &catchUpGoal{contact: p.Contact}
			}
			if c.goals[key].reached(p) {
				behind--
			}
		}
	}
	if behind == 0 {
		return "", nil
	}
	return fmt.Sprintf("waiting for %s; lag: %s", term.Plural(behind, "partition"), lagText(l)), nil
}
