package linksync

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/cluster"
	"chronik/actors/link/checklist"
	"chronik/actors/link/kafkaclient"
	"chronik/actors/message"
	"chronik/protocol/config"
)

const groupResource = kmsg.ConfigResourceTypeGroupConfig

// groupConfigs maps each group to its explicitly set configs.
type groupConfigs = map[string]map[string]string

type groupConfigSync struct{ *scope }

func (s groupConfigSync) pass(done func(Result)) {
	source, unread := groupConfigs{}, map[string]error{}
	s.read(source, unread, func(err error) {
		switch link := s.current(); {
		case errors.Is(err, kafkaclient.ErrUnsupported): // before Kafka 4.1
			done(Result{})
		case errors.Is(err, kafkaclient.ErrDenied): // not a Refusal, since most clusters have no group configs
			done(Result{Items: checklist.List{checklist.HiddenGroupConfigs.Because(err)}})
		case err != nil || link == nil || link.Passive:
			done(Result{Err: err})
		default:
			p := newPlan(cluster.GroupConfigItem, link.Copied)
			have := s.image().GroupConfigs
			for group := range unread { // keep the configs copied earlier
				source[group] = maps.Clone(have[group])
				maps.DeleteFunc(source[group], func(key, value string) bool { return !p.owns(groupConfigID(group, key, value)) })
			}
			planGroupConfigs(p, have, source, s.Node.Config(), s.reversed())
			p.apply(s.scope, func(r Result) { done(withUnreadGroups(r, unread)) })
		}
	})
}

// withUnreadGroups adds a checklist item for the groups whose configs the link may not read. Any other read error fails the
// pass.
func withUnreadGroups(r Result, unread map[string]error) Result {
	var denied []string
	for _, group := range slices.Sorted(maps.Keys(unread)) {
		if errors.Is(unread[group], kafkaclient.ErrDenied) {
			denied = append(denied, fmt.Sprintf("%.255q", group))
		} else {
			r.Err = cmp.Or(r.Err, unread[group])
		}
	}
	r.Items.AddIfAny(checklist.HiddenGroupConfigs, denied)
	return r
}

func groupConfigID(group, key, value string) uint64 {
	return cluster.Fingerprint([]string{group, key, value})
}

// GroupConfig reports whether the link owns the value that a config of a group has.
func (c Copied) GroupConfig(group, key, value string) bool {
	return c.has(cluster.GroupConfigItem.Entry(groupConfigID(group, key, value)))
}

func (s groupConfigSync) read(into groupConfigs, unread map[string]error, done func(error)) {
	list := kafkaclient.Request{Lane: syncLane, MinVersion: 1,
		Body: &kmsg.ListConfigResourcesRequest{ResourceTypes: []int8{int8(groupResource)}}}
	kafkaclient.Exchange(s.Client, list, func(resp *kmsg.ListConfigResourcesResponse, err error) {
		if err == nil {
			err = kafkaclient.Refusal(resp.ErrorCode, "DescribeConfigs", "the cluster")
		}
		if err != nil {
			done(err)
			return
		}
		var groups []kmsg.DescribeConfigsRequestResource
		for _, r := range resp.ConfigResources {
			groups = append(groups, kmsg.DescribeConfigsRequestResource{ResourceType: groupResource, ResourceName: r.Name})
		}
		inChunks(groups, groupsAtOnce, func(chunk []kmsg.DescribeConfigsRequestResource, next func(error)) {
			s.describe(chunk, into, unread, next)
		}, done)
	})
}

func (s groupConfigSync) describe(groups []kmsg.DescribeConfigsRequestResource, into groupConfigs, unread map[string]error,
	done func(error)) {
	req := kafkaclient.Request{Lane: syncLane, Body: &kmsg.DescribeConfigsRequest{Resources: groups}}
	kafkaclient.Exchange(s.Client, req, func(resp *kmsg.DescribeConfigsResponse, err error) {
		if err != nil || len(resp.Resources) != len(groups) {
			done(cmp.Or(err, errGroupMissing))
			return
		}
		for _, r := range resp.Resources {
			if err := kafkaclient.Refusal(r.ErrorCode, "DescribeConfigs", fmt.Sprintf("group %q", r.ResourceName)); err != nil {
				unread[r.ResourceName] = err
				continue
			}
			into[r.ResourceName] = map[string]string{}
			for _, c := range r.Configs {
				if c.Source == kmsg.ConfigSourceGroupConfig && c.Value != nil {
					into[r.ResourceName][c.Name] = *c.Value
				}
			}
		}
		done(nil)
	})
}

// planGroupConfigs plans the changes to group configs. The link owns values rather than keys, so it never overwrites a value
// that was changed locally.
func planGroupConfigs(p *plan, have, source groupConfigs, broker *config.Broker, reversed bool) {
	var changes []message.AlterResource
	var omitted []string
	for _, group := range sortedKeys(have, source) {
		id := func(key, value string) uint64 { return groupConfigID(group, key, value) }
		own := maps.Clone(have[group])
		maps.DeleteFunc(own, func(key, value string) bool {
			return p.owns(id(key, value)) || (reversed && source[group][key] == value)
		})
		want := withValidConfigs(own, source[group], broker)
		if len(want) > len(own) {
			p.Copied++
		}
		change := message.AlterResource{Type: int8(groupResource), Name: group}
		for _, key := range sortedKeys(have[group], source[group]) {
			value, wanted := want[key]
			if theirs, ok := source[group][key]; ok && theirs != value {
				omitted = append(omitted, fmt.Sprintf("%.100q of %.255q", key, group))
			}
			if _, local := own[key]; wanted && !local {
				p.own(id(key, value))
			}
			switch old, exists := have[group][key]; {
			case wanted && (!exists || old != value):
				change.Ops = append(change.Ops, message.AlterConfig{Key: key, Value: &value})
			case !wanted && exists:
				change.Ops = append(change.Ops, message.AlterConfig{Key: key, Op: config.OpDelete})
			}
		}
		if len(change.Ops) > 0 {
			changes = append(changes, change)
		}
	}
	p.Items.AddIfAny(checklist.GroupConfigs, omitted)
	addCommands(p, message.CmdAlterConfigs, changes, func(changes []message.AlterResource) message.AlterConfigs {
		return message.AlterConfigs{Resources: changes}
	})
}

// withValidConfigs adds to a group's own configs those of the source that this cluster accepts.
func withValidConfigs(own, source map[string]string, broker *config.Broker) map[string]string {
	all := map[string]string{}
	maps.Copy(all, own)
	for range 2 { // a heartbeat interval may be valid only with its session timeout
		for _, key := range slices.Sorted(maps.Keys(source)) {
			if _, set := all[key]; set {
				continue
			}
			all[key] = source[key]
			if config.ValidateGroup(all, broker) != nil {
				delete(all, key)
			}
		}
	}
	return all
}
