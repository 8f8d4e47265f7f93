package linksync

import (
	"cmp"
	"encoding/json"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors"
	"chronik/actors/ask"
	"chronik/actors/cluster"
	"chronik/actors/group"
	"chronik/actors/link/kafkaclient"
	"chronik/actors/message"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

const (
	coordinatorTimeout = 6 * time.Second
	offsetsPerCommit   = 1000
)

// storeRequest goes to the node that coordinates its groups. The reply has an error code for each.
type storeRequest struct {
	Copy   message.OffsetCopy       `json:"copy"`
	Topics map[string]kafka.TopicID `json:"topics"` // see Topic.StoredAs
	Groups []groupOffsets           `json:"groups"`
	// Compare asks for groupMoved and message.GroupBehind. Older releases answer NON_EMPTY_GROUP for both.
	Compare bool `json:"compare,omitempty"`
}

// groupMoved means that a group is in use here and keeps its own offsets, none of which is behind the source's.
const groupMoved = kerror.GroupSubscribedToTopic

func (r *storeRequest) answer(code kerror.Code) kerror.Code {
	switch {
	case r.Compare && code == kerror.NonEmptyGroup:
		return groupMoved
	case !r.Compare && code == message.GroupBehind:
		return kerror.NonEmptyGroup
	}
	return code
}

type groupOffsets struct {
	Group   string   `json:"group"`
	Share   bool     `json:"share,omitempty"`
	Offsets []offset `json:"offsets"`

	running bool // it has members at the source
}

type offset struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Offset    int64  `json:"offset"`
	Epoch     int32  `json:"epoch"`
	Metadata  []byte `json:"metadata,omitempty"`
	// Capped means that Offset is the mirror's end, and the source's is higher.
	Capped bool `json:"capped,omitempty"`

	code kerror.Code // the source's
}

// Serve handles a request sent through Options.CallNode: it stores offsets with this node's group coordinator.
func Serve(box *ask.Box, node *actors.Node, body json.RawMessage, reply func(json.RawMessage, error)) {
	var req storeRequest
	if err := json.Unmarshal(body, &req); err != nil {
		reply(nil, err)
		return
	}
	codes := make([]kerror.Code, len(req.Groups))
	all := newJoin(func(error) { reply(json.Marshal(codes)) })
	for i, g := range req.Groups {
		w := &groupWriter{box: box, node: node, image: node.View.Image(), request: &req, group: g.Group}
		finish := all.add()
		w.write(g.Share, g.Offsets, func(code kerror.Code) {
			codes[i] = req.answer(code)
			finish(nil)
		})
	}
	all.wait()
}

// groupWriter stores one group's offsets with the local coordinator.
type groupWriter struct {
	box     *ask.Box
	node    *actors.Node
	image   *cluster.Image
	request *storeRequest
	group   string
}

func (w *groupWriter) write(share bool, offsets []offset, done func(kerror.Code)) {
	var wanted []offset
	for _, o := range offsets {
		switch t := w.image.Topics[o.Topic]; {
		case t.Partition(o.Partition) == nil || t.Mirror == nil || t.StoredAs() != w.request.Topics[o.Topic]:
			done(kerror.UnknownTopicOrPartition)
			return
		case t.Mirror.State != cluster.Promoted:
			wanted = append(wanted, o)
		}
	}
	if share {
		w.alterShare(wanted, done)
	} else {
		w.commit(wanted, kerror.None, done)
	}
}

func (w *groupWriter) ask(req kmsg.Request, pass message.OffsetCopy, done func(kmsg.Response)) {
	ask.For(w.box, w.node.Groups, coordinatorTimeout, func(to message.ReplyTo) *message.GroupCall {
		return &message.GroupCall{ReplyTo: to, Group: w.group, Request: req, Copy: &pass}
	}, func(r *message.GroupReply, err error) {
		if err == nil {
			done(r.Response)
		} else {
			done(group.Refuse(req, kerror.RequestTimedOut))
		}
	})
}

// commit writes offsets in chunks. If the group keeps its own offsets for one chunk, the later chunks are still sent, since it
// may accept those. kept is the result so far.
func (w *groupWriter) commit(offsets []offset, kept kerror.Code, done func(kerror.Code)) {
	if len(offsets) == 0 {
		done(kept)
		return
	}
	n, pass := min(len(offsets), offsetsPerCommit), w.request.Copy
	pass.Mirrors = map[string]*cluster.Mirror{}
	req := &kmsg.OffsetCommitRequest{Version: 9, Group: w.group, Generation: -1}
	for i, o := range offsets[:n] {
		t := w.image.Topics[o.Topic]
		if i == 0 || o.Topic != offsets[i-1].Topic {
			req.Topics = append(req.Topics, kmsg.OffsetCommitRequestTopic{Topic: t.Name, TopicID: t.ID})
			pass.Mirrors[t.Name] = t.Mirror
		}
		p := kmsg.OffsetCommitRequestTopicPartition{Partition: o.Partition, Offset: o.Offset, LeaderEpoch: -1}
		if !o.Capped {
			p.Metadata = new(string(o.Metadata))
		}
		// Omit an epoch that is not below the leader's: the Java consumer waits forever for a leader to reach it.
		if l := w.node.View.Leader(t.Partition(o.Partition).Group); kafka.LeaderEpoch(o.Epoch) < l.Epoch() {
			p.LeaderEpoch = o.Epoch
		}
		last := &req.Topics[len(req.Topics)-1]
		last.Partitions = append(last.Partitions, p)
	}
	w.ask(req, pass, func(resp kmsg.Response) {
		switch code := kerror.Code(resp.(*kmsg.OffsetCommitResponse).Topics[0].Partitions[0].ErrorCode); code {
		case kerror.None, kerror.NonEmptyGroup:
			w.commit(offsets[n:], cmp.Or(kept, code), done)
		case message.GroupBehind:
			w.commit(offsets[n:], code, done)
		default:
			done(code)
		}
	})
}

// alterShare sets a share group's start offsets. It reads them first, since setting even an unchanged start offset rewrites
// the partition's state.
func (w *groupWriter) alterShare(offsets []offset, done func(kerror.Code)) {
	w.ask(describeShare(w.group), w.request.Copy, func(resp kmsg.Response) {
		described := resp.(*kmsg.DescribeShareGroupOffsetsResponse).Groups[0]
		have, code := map[kafkaclient.Partition]int64{}, described.ErrorCode
		for _, t := range described.Topics {
			for _, p := range t.Partitions {
				have[kafkaclient.Partition{Topic: t.Topic, Index: p.Partition}] = p.StartOffset
				code = cmp.Or(code, p.ErrorCode)
			}
		}
		if code != 0 {
			done(kerror.Code(code))
			return
		}
		req, behind := &kmsg.AlterShareGroupOffsetsRequest{GroupID: w.group}, false
		for _, o := range offsets {
			old, ok := have[kafkaclient.Partition{Topic: o.Topic, Index: o.Partition}]
			mayRewind := (!o.Capped && !w.request.Copy.Reversed) ||
				w.image.Topics[o.Topic].Mirror.MayBeDiverged(o.Partition, kafka.Offset(old))
			behind = behind || !ok || o.Offset > old
			if !ok || o.Offset > old || (o.Offset < old && mayRewind) {
				req.Topics = append(req.Topics, kmsg.AlterShareGroupOffsetsRequestTopic{Topic: o.Topic,
					Partitions: []kmsg.AlterShareGroupOffsetsRequestTopicPartition{{Partition: o.Partition, StartOffset: o.Offset}}})
			}
		}
		w.ask(req, w.request.Copy, func(resp kmsg.Response) {
			altered := resp.(*kmsg.AlterShareGroupOffsetsResponse)
			code = altered.ErrorCode
			for _, t := range altered.Topics {
				for _, p := range t.Partitions {
					code = cmp.Or(code, p.ErrorCode)
				}
			}
			if behind && kerror.Code(code) == kerror.NonEmptyGroup {
				code = int16(message.GroupBehind)
			}
			done(kerror.Code(code))
		})
	})
}
