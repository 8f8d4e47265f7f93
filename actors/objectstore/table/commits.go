package table

import (
	"encoding/json"
	"errors"
	"fmt"

	"chronik/actors/ask"
	"chronik/actors/cluster"
	"chronik/actors/message"
)

// maxCommitPositions limits the positions in one metadata command, at about 200 bytes each. A table's commit is never split,
// so the last one may exceed the limit.
const maxCommitPositions = 4000

// committer batches a node's table commits, since each metadata command copies the image.
type committer struct {
	box     *ask.Box
	waiting []commit
	sending bool
}

type commit struct {
	message.TableCommit
	done func(error)
}

// commit replaces a table's state with next if its version is still that of from. After an error, the outcome is unknown.
func (c *committer) commit(from, next *cluster.Table, done func(error)) {
	c.waiting = append(c.waiting, commit{message.TableCommit{Generation: from.Generation, Version: from.Version, Next: *next}, done})
	c.send()
}

func (c *committer) send() {
	if c.sending || len(c.waiting) == 0 {
		return
	}
	var body []message.TableCommit
	for positions := 0; len(body) < len(c.waiting) && positions < maxCommitPositions; {
		next := c.waiting[len(body)].TableCommit
		body, positions = append(body, next), positions+len(next.Next.Progress.Positions)
	}
	sent := c.waiting[:len(body)]
	c.waiting, c.sending = c.waiting[len(body):], true
	ask.Propose(c.box, message.CmdCommitTables, body, replyTimeout, func(reply json.RawMessage, err error) {
		var refusals []string
		if err == nil && (json.Unmarshal(reply, &refusals) != nil || len(refusals) != len(sent)) {
			err = errors.New("invalid reply")
		}
		for i, s := range sent {
			switch {
			case err != nil:
				s.done(fmt.Errorf("cannot commit: %w", err))
			case refusals[i] != "":
				s.done(errors.New(refusals[i]))
			default:
				s.done(nil)
			}
		}
		clear(sent)
		c.sending = false
		c.send()
	})
}
