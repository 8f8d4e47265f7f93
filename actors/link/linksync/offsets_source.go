package linksync

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/group"
	"chronik/actors/link/kafkaclient"
	"chronik/protocol/acl"
	"chronik/protocol/kerror"
)

const (
	// syncLane keeps large responses from delaying the requests of a promotion.
	syncLane = 100

	// Versions of OffsetFetch.
	firstStableFetch  = 7
	firstBatchedFetch = 8
	lastFetchByName   = 9
)

// groupReader reads the source's groups.
type groupReader struct{ client *kafkaclient.Client }

// coordinators is the leadership of the source's offsets topic. It is empty if the link's user may not describe that.
type coordinators struct {
	leaders map[int32][2]int32 // id and epoch
	offline error
}

func (r groupReader) coordinators(done func(coordinators, error)) {
	r.client.Metadata([]string{group.TopicName}, func(m *kmsg.MetadataResponse, err error) {
		c := coordinators{leaders: map[int32][2]int32{}}
		if err == nil && len(m.Topics) == 1 {
			for _, p := range m.Topics[0].Partitions {
				c.leaders[p.Partition] = [2]int32{p.Leader, p.LeaderEpoch}
				if p.Leader < 0 {
					c.offline = fmt.Errorf("%s-%d has no leader at the source", group.TopicName, p.Partition)
				}
			}
		}
		done(c, err)
	})
}

// confirm fails if a coordinator has moved during the pass, since its groups may be missing from every broker's listing.
func (r groupReader) confirm(before coordinators, done func(error)) {
	r.coordinators(func(after coordinators, err error) {
		if err == nil && !maps.Equal(before.leaders, after.leaders) {
			err = errors.New("a group coordinator of the source is moving")
		}
		done(err)
	})
}

// probeAccess fails with ErrDenied if ListGroups may hide groups, which it does without an error. Only Describe on the
// cluster proves that it does not, since an ACL may hide any one group.
func (r groupReader) probeAccess(done func(error)) {
	ReadACLs(r.client, kmsg.ACLResourceTypeCluster, func(_ []acl.ACL, err error) {
		if errors.Is(err, ErrNoAuthorizer) {
			err = nil
		}
		done(err)
	})
}

// list returns a broker's groups, without offsets.
func (r groupReader) list(broker kafkaclient.Target, done func([]groupOffsets, error)) {
	req := kafkaclient.Request{To: broker, Lane: syncLane, Body: kmsg.NewPtrListGroupsRequest()}
	kafkaclient.Exchange(r.client, req, func(resp *kmsg.ListGroupsResponse, err error) {
		if err != nil {
			done(nil, err)
			return
		}
		var groups []groupOffsets
		for _, g := range resp.Groups {
			groups = append(groups, groupOffsets{Group: g.Group, Share: g.ProtocolType == "share",
				running: !slices.Contains([]string{"", "Empty", "Dead"}, g.GroupState)})
		}
		done(groups, kafkaclient.Refusal(resp.ErrorCode, "Describe", "all groups"))
	})
}

// read calls each with the offsets of every group, unless a request fails.
func (r groupReader) read(from kafkaclient.Target, groups []groupOffsets, each func(groupOffsets, error), done func(error)) {
	all := newJoin(done)
	var batch []string
	for _, g := range groups {
		switch {
		case g.Share:
			r.readShare(from, g, each, all.add())
		case r.client.MaxVersion(kmsg.OffsetFetch) < firstBatchedFetch:
			r.readOne(from, g, each, all.add())
		default:
			batch = append(batch, g.Group)
		}
	}
	if len(batch) > 0 {
		r.readBatch(from, batch, each, all.add())
	}
	all.wait()
}

var errOldShareGroup = errors.New("the offsets of share groups need Kafka 4.1 or later; upgrade the source, or delete the group")

var errGroupMissing = fmt.Errorf("%w: a group is missing", kafkaclient.ErrProtocol)

func (r groupReader) readBatch(from kafkaclient.Target, names []string, each func(groupOffsets, error), done func(error)) {
	body := &kmsg.OffsetFetchRequest{RequireStable: true}
	for _, name := range names {
		body.Groups = append(body.Groups, kmsg.OffsetFetchRequestGroup{Group: name, MemberEpoch: -1})
	}
	req := kafkaclient.Request{To: from, Lane: syncLane, Body: body, MinVersion: firstBatchedFetch, MaxVersion: lastFetchByName}
	kafkaclient.Exchange(r.client, req, func(resp *kmsg.OffsetFetchResponse, err error) {
		switch {
		case errors.Is(err, kafkaclient.ErrUnsupported): // the source is in a rolling upgrade
			forEach(names, len(names), func(name string, next func(error)) { r.readOne(from, groupOffsets{Group: name}, each, next) }, done)
			return
		case err != nil:
			done(err)
			return
		case len(resp.Groups) != len(names):
			err = errGroupMissing
		}
		for _, got := range resp.Groups {
			g := groupOffsets{Group: got.Group}
			for _, t := range got.Topics {
				for _, p := range t.Partitions {
					g.add(t.Topic, kmsg.OffsetFetchResponseTopicPartition(p))
				}
			}
			each(g, groupRefusal(got.ErrorCode, g.Group))
		}
		done(err)
	})
}

func (r groupReader) readOne(from kafkaclient.Target, g groupOffsets, each func(groupOffsets, error), done func(error)) {
	req := kafkaclient.Request{To: from, Lane: syncLane, Body: &kmsg.OffsetFetchRequest{Group: g.Group, RequireStable: true},
		MinVersion: firstStableFetch, MaxVersion: firstStableFetch}
	kafkaclient.Exchange(r.client, req, func(resp *kmsg.OffsetFetchResponse, err error) {
		if err == nil {
			for _, t := range resp.Topics {
				for _, p := range t.Partitions {
					g.add(t.Topic, p)
				}
			}
			each(g, groupRefusal(resp.ErrorCode, g.Group))
		}
		done(err)
	})
}

func (g *groupOffsets) add(topic string, p kmsg.OffsetFetchResponseTopicPartition) {
	g.Offsets = append(g.Offsets, offset{Topic: topic, Partition: p.Partition, Offset: p.Offset, Epoch: p.LeaderEpoch,
		Metadata: []byte(text(p.Metadata)), code: kerror.Code(p.ErrorCode)})
}

func (r groupReader) readShare(from kafkaclient.Target, g groupOffsets, each func(groupOffsets, error), done func(error)) {
	req := kafkaclient.Request{To: from, Lane: syncLane, Body: describeShare(g.Group)}
	kafkaclient.Exchange(r.client, req, func(resp *kmsg.DescribeShareGroupOffsetsResponse, err error) {
		switch {
		case errors.Is(err, kafkaclient.ErrUnsupported):
			each(g, errOldShareGroup)
			err = nil
		case err != nil:
		case len(resp.Groups) != 1:
			err = errGroupMissing
		default:
			for _, t := range resp.Groups[0].Topics {
				for _, p := range t.Partitions {
					g.Offsets = append(g.Offsets, offset{Topic: t.Topic, Partition: p.Partition, Offset: p.StartOffset, code: kerror.Code(p.ErrorCode)})
				}
			}
			each(g, groupRefusal(resp.Groups[0].ErrorCode, g.Group))
		}
		done(err)
	})
}

func describeShare(name string) *kmsg.DescribeShareGroupOffsetsRequest {
	return &kmsg.DescribeShareGroupOffsetsRequest{Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: name}}}
}

func groupRefusal(code int16, name string) error {
	if code == 0 || kerror.Code(code) == kerror.GroupIDNotFound {
		return nil
	}
	return kafkaclient.Refusal(code, "Describe", fmt.Sprintf("group %q", name))
}

func text(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}
