//go:build e2e

package remedies

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"chronik/actors/message"
	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/internal/e2e"
)

// choices is what the operator has decided. A case that changes one on purpose updates site.chosen.
type choices struct {
	replicas [][]int32 // of the topic kept, preferred leader first; nil if they may move
	factors  []int
	configs  []admin.Config
	pins     int
}

func decoded[T any](s *site, line string) (result T) {
	s.Helper()
	s.Must(json.Unmarshal([]byte(s.ok(line+" -o json")), &result))
	return result
}

func (s *site) choices() choices {
	kept := decoded[admin.TopicDescription](s, "topic describe kept")
	c := choices{configs: kept.Configs, pins: decoded[message.AutopilotStatus](s, "cluster autopilot").PinnedCount}
	for _, p := range kept.Partitions {
		c.replicas = append(c.replicas, p.Replicas)
		c.factors = append(c.factors, len(p.Replicas))
	}
	return c
}

// write adds a batch of ten records to each of the first partitions of a topic.
func (s *site) write(topic string, partitions int) {
	for p := range partitions {
		var batch []string
		for i := range 10 {
			batch = append(batch, fmt.Sprintf("value-of-%s-%03d", topic, len(s.records[topic])+i))
		}
		line := fmt.Sprint("topic produce --partition ", p)
		s.succeeded(line, s.try(strings.Join(batch, "\n")+"\n", line, topic))
		s.records[topic] = append(s.records[topic], batch...)
	}
}

func (s *site) checkRecords() {
	for topic, want := range s.records {
		s.eventually("the records of "+topic, func() error {
			r := s.try("", "topic consume --to-end", topic)
			if got := slices.Sorted(strings.FieldsSeq(r.Stdout)); r.Code != 0 || !slices.Equal(got, want) {
				return fmt.Errorf("got %v, want %v; %s", got, want, r.Stderr)
			}
			return nil
		})
	}
}

func (s *site) checkIntact() {
	s.checkRecords()
	s.eventually("the operator's choices", func() error {
		got := s.choices()
		if s.chosen.replicas == nil {
			got.replicas = nil
		}
		if !reflect.DeepEqual(got, s.chosen) {
			return fmt.Errorf("got %+v, want %+v", got, s.chosen)
		}
		return nil
	})
	if s.security != nil {
		for _, n := range s.nodes {
			e2e.WantNoPlaintext(s.T, n)
		}
	}
}
