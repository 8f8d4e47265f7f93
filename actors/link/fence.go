package link

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/actors/link/kafkaclient"
	"chronik/actors/link/linksync"
	"chronik/protocol/acl"
	"chronik/protocol/extension"
	"chronik/protocol/kerror"
)

// fenceBatch is the number of topics or ACLs in one request. It fits the size limit of admincall.LinkPeer.
const fenceBatch = 500

// fencePlan records, by topic, which ACLs the fence adds at a Kafka source. It omits ACLs that already exist, because
// releasing the fence must not delete them.
type fencePlan map[string]struct{ deny, allow bool }

// read checks that the source can be fenced as requested. For a Kafka source, it also fills in the plan.
func (p fencePlan) read(r *runner, ts topics, request *cluster.Promotion, done func(error)) {
	switch {
	case !request.Fence:
		done(nil)
	case r.link.Chronik:
		sequence(done, r.tellPeer(admincall.LinkPeerRequest{Op: admincall.LinkPeerCheck}), func(next func(error)) {
			r.roles(func(_ admincall.LinkRolesResponse, err error) { next(err) })
		})
	default:
		topicACLs(r.client, func(existing []acl.ACL, err error) {
			if err == nil {
				err = p.fill(ts, existing, request.KeepReadable)
			}
			done(err)
		})
	}
}

func (p fencePlan) fill(ts topics, existing []acl.ACL, keepReadable bool) error {
	for _, t := range ts {
		entry, deny := p[t.Name], (&cluster.Mirror{DeniesWrites: true}).FenceACLs(t.Name)[0]
		entry.deny = !slices.Contains(existing, deny)
		entry.allow = !slices.ContainsFunc(existing, func(a acl.ACL) bool { return a.Covers(t.Name) })
		if entry.allow && !keepReadable {
			return failf("topic %s has no ACL at the source, so the fence would also lock out readers that rely on "+
				"allow.everyone.if.no.acl.found; give them ACLs, or let everyone read with --keep-source-readable", t.Name)
		}
		p[t.Name] = entry
	}
	return nil
}

func topicACLs(c *kafkaclient.Client, done func([]acl.ACL, error)) {
	linksync.ReadACLs(c, kmsg.ACLResourceTypeTopic, func(all []acl.ACL, err error) {
		switch {
		case errors.Is(err, linksync.ErrNoAuthorizer):
			err = aclRefusal(int16(kerror.SecurityDisabled))
		case errors.Is(err, kafkaclient.ErrDenied):
			err = aclRefusal(int16(kerror.ClusterAuthorizationFailed))
		}
		done(all, err)
	})
}

func aclRefusal(code int16) error {
	switch err := kafkaclient.Refusal(code, "Alter", "the cluster"); {
	case kerror.Code(code) == kerror.SecurityDisabled:
		return failf("the source has no authorizer, and cannot be fenced; stop its producers, and leave out --fence-source")
	case errors.Is(err, kafkaclient.ErrDenied):
		return failf("%w", err)
	default:
		return err
	}
}

// fenceACLs returns the topics' ACLs with a permission, in batches.
func fenceACLs(ts topics, permission acl.Permission, keep func(acl.ACL) bool) [][]acl.ACL {
	var all []acl.ACL
	for _, t := range ts {
		for _, a := range t.Mirror.FenceACLs(t.Name) {
			if a.Permission == permission && keep(a) {
				all = append(all, a)
			}
		}
	}
	return slices.Collect(slices.Chunk(all, fenceBatch))
}

// fenceSource stops writes to the topics of one attempt.
func fenceSource(r *runner, ts topics, done func(error)) {
	if r.link.Chronik {
		r.tellPeerAbout(admincall.LinkPeerFence, ts, done)
		return
	}
	var steps []step
	every := func(acl.ACL) bool { return true }
	for _, batch := range slices.Concat(fenceACLs(ts, acl.Allow, every), fenceACLs(ts, acl.Deny, every)) {
		steps = append(steps, r.confirm(ts), func(next func(error)) { createACLs(r.client, batch, next) })
	}
	sequence(done, steps...)
}

func createACLs(c *kafkaclient.Client, acls []acl.ACL, done func(error)) {
	req := &kmsg.CreateACLsRequest{}
	for _, a := range acls {
		req.Creations = append(req.Creations, kmsg.CreateACLsRequestCreation{ResourceType: kmsg.ACLResourceTypeTopic,
			ResourceName: a.Name, ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral, Principal: a.Principal,
			Host: a.Host, Operation: kmsg.ACLOperation(a.Operation), PermissionType: kmsg.ACLPermissionType(a.Permission)})
	}
	kafkaclient.Do(c, kafkaclient.Any, req, func(resp *kmsg.CreateACLsResponse, err error) {
		if err == nil {
			for _, result := range resp.Results {
				err = cmp.Or(err, aclRefusal(result.ErrorCode))
			}
		}
		done(err)
	})
}

// releaseSource undoes fenceSource, which may have failed or never run.
func releaseSource(r *runner, ts topics, done func(error)) {
	if r.link.Chronik {
		r.tellPeerAbout(admincall.LinkPeerRelease, ts, done)
		return
	}
	var steps []step
	every := func(acl.ACL) bool { return true }
	for _, batch := range slices.Concat(fenceACLs(ts, acl.Deny, every), fenceACLs(ts, acl.Allow, every)) {
		steps = append(steps, func(next func(error)) { deleteACLs(r.client, batch, next) })
	}
	sequence(func(err error) {
		switch {
		case err == nil: // let the deletion propagate: a forwarded batch denied by the ACL would fail permanently
			r.box.After(settleTime, func() { done(nil) })
		case errors.Is(err, kafkaclient.ErrDenied): // then the fence was probably refused too
			topicACLs(r.client, func(existing []acl.ACL, unknown error) {
				exists := func(a acl.ACL) bool { return slices.Contains(existing, a) }
				if unknown == nil && len(fenceACLs(ts, acl.Deny, exists))+len(fenceACLs(ts, acl.Allow, exists)) == 0 {
					err = nil
				}
				done(err)
			})
		default:
			done(err)
		}
	}, steps...)
}

func deleteACLs(c *kafkaclient.Client, acls []acl.ACL, done func(error)) {
	req := &kmsg.DeleteACLsRequest{}
	for _, a := range acls {
		req.Filters = append(req.Filters, kmsg.DeleteACLsRequestFilter{ResourceType: kmsg.ACLResourceTypeTopic,
			ResourceName: &a.Name, ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral, Principal: &a.Principal,
			Host: &a.Host, Operation: kmsg.ACLOperation(a.Operation), PermissionType: kmsg.ACLPermissionType(a.Permission)})
	}
	kafkaclient.Do(c, kafkaclient.Any, req, func(resp *kmsg.DeleteACLsResponse, err error) {
		if err == nil {
			for _, result := range resp.Results {
				err = cmp.Or(err, aclRefusal(result.ErrorCode))
				for _, match := range result.MatchingACLs {
					err = cmp.Or(err, aclRefusal(match.ErrorCode))
				}
			}
		}
		done(err)
	})
}

// tellPeerAbout asks a Chronik source to fence or release ts, in batches. It sends every batch even if one fails, and reports
// the first error.
func (r *runner) tellPeerAbout(op admincall.LinkPeerOp, ts topics, done func(error)) {
	var first error
	batches := slices.Collect(slices.Chunk(ts, fenceBatch))
	left := len(batches)
	for _, batch := range batches {
		req := admincall.LinkPeerRequest{Op: op, Attempt: batch[0].Mirror.Attempt}
		for _, t := range batch {
			req.Topics = append(req.Topics, t.ID)
		}
		r.tellPeer(req)(func(err error) {
			first = cmp.Or(first, err)
			left--
			if left == 0 {
				done(first)
			}
		})
	}
}

func (r *runner) tellPeer(req admincall.LinkPeerRequest) step {
	req.Name, req.ClusterID = r.name, r.image().ClusterID
	return func(done func(error)) {
		kafkaclient.Call(r.client, kafkaclient.Any, admincall.LinkPeer, req, func(_ extension.None, err error) {
			done(peerError(err, "Alter"))
		})
	}
}

// roles asks a Chronik source about its side of the topics.
func (r *runner) roles(done func(admincall.LinkRolesResponse, error)) {
	askRoles(r.host, r.client, func(resp admincall.LinkRolesResponse, err error) {
		for _, role := range resp.Topics {
			r.attempts.observe(role.Attempt) // its clock may be ahead
		}
		done(resp, err)
	})
}

func askRoles(h *host, c *kafkaclient.Client, done func(admincall.LinkRolesResponse, error)) {
	req := admincall.LinkRolesRequest{ClusterID: h.image().ClusterID}
	kafkaclient.Call(c, kafkaclient.Any, admincall.LinkRoles, req, func(resp admincall.LinkRolesResponse, err error) {
		done(resp, peerError(err, "Describe"))
	})
}

func peerError(err error, right string) error {
	switch {
	case err == nil:
		return nil
	case kafkaclient.RefusedWith(err, kerror.ClusterAuthorizationFailed):
		return failf("%w", kafkaclient.Refusal(int16(kerror.ClusterAuthorizationFailed), right, "the cluster"))
	case kafkaclient.RefusedWith(err, kerror.InvalidRequest), kafkaclient.RefusedWith(err, kerror.UnsupportedVersion):
		return failf("the source refuses: %w", err)
	}
	return fmt.Errorf("asking the source: %w", err)
}
