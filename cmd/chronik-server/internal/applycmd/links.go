package applycmd

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/actors/link/linksync"
	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/chronik-server/internal/command"
	"chronik/protocol/acl"
	"chronik/protocol/schemaapi"
)

// link is a cluster link that copies from its source, now or once it is resumed.
type link struct {
	admincall.LinkInfo
	selector *cluster.ClusterLink
}

func readLinks(r *command.Run) (links []link, err error) {
	if r.Client.Access.DeniesOnCluster(r.Ctx, acl.Describe) {
		return nil, kerr.ClusterAuthorizationFailed
	}
	all, err := command.Query(r, func(ctx context.Context) ([]admincall.LinkInfo, error) {
		return r.Client.Links.List(ctx, admincall.LinkStatusRequest{Claims: true})
	})
	if errors.Is(err, admin.ErrNoLinks) {
		return nil, nil
	}
	for _, l := range all {
		if copying(l) {
			links = append(links, link{l, cluster.ClusterLink{Topics: l.Pattern, Exclude: l.Exclude}.Compiled()})
		}
	}
	return links, err
}

func copying(l admincall.LinkInfo) bool {
	switch {
	case l.Claims != nil:
		return !l.Claims.Passive
	case l.State == admincall.LinkPaused: // before 0.5.0, only the topics tell whether it is also passive
		return len(l.Topics) == 0 || slices.ContainsFunc(l.Topics, func(t admincall.LinkTopicInfo) bool { return t.State != cluster.Promoted })
	}
	return l.State != admincall.LinkPassive && l.State != admincall.LinkDeleted
}

// copies reports whether the link copies a kind of item. Apache Kafka's users and quotas cannot be copied.
func (l link) copies(kind string) bool {
	return l.Chronik || kind == "ACL" || kind == groupConfigKind || (kind == "schema" && l.Registry != "")
}

// ownerOf returns the name of the link that has copied an item, or "".
func ownerOf[T any](links []link, item T, copied func(linksync.Copied, T) bool) string {
	for _, l := range links {
		if l.Claims != nil && copied(l.Claims.Copied, item) {
			return l.Name
		}
	}
	return ""
}

// linksBeforeCreating returns the links to check before an item is created. If they cannot be read, it adds a failed item
// and returns false. For a caller who is not authorized to read them, the check is skipped instead.
func (p *plan) linksBeforeCreating(kind, name string, line int) ([]link, bool) {
	links, err := p.links()
	if errors.Is(err, kerr.ClusterAuthorizationFailed) {
		p.note("cluster links were not checked, which needs Describe on the cluster; a link mirrors no topic that is created here")
		return nil, true
	}
	if err != nil {
		p.add("create", kind, name, line, nil).fail("cannot tell whether a cluster link copies it: %v", err)
	}
	return links, err == nil
}

// leaveTopicToLink reports whether a missing topic must not be created, because a link selects it or the links cannot be
// read, and records the reason in the plan. A topic created locally would never be mirrored.
func (p *plan) leaveTopicToLink(t topic) bool {
	links, ok := p.linksBeforeCreating("topic", t.Name, t.line)
	for _, l := range links {
		if l.selector.Selects(t.Name) {
			p.note("topic %s (line %d) is left to link %s, which mirrors it once the source has it; "+
				"for a local topic, see --exclude in chronik-server link --help", t.Name, t.line, l.Name)
			return true
		}
	}
	return !ok
}

// leaveToLink reports whether an existing item was copied by a link, which would undo any change. If so, it adds a note.
func leaveToLink[T any](p *plan, kind, name string, item T, copied func(linksync.Copied, T) bool) bool {
	links, _ := p.links() // if they are unknown, the change is made, which does no harm
	owner := ownerOf(links, item, copied)
	if owner != "" {
		p.note("%s %s differs from the file, and is left to link %s; change it at the source", kind, name, owner)
	}
	return owner != ""
}

// warnLocal warns that an item which the change creates or sets will not follow the source. The change is made
// nevertheless: the source may never have the item, and a Deny must not wait.
func (p *plan) warnLocal(c *change) {
	links, _ := p.links()
	for _, l := range links {
		if l.copies(c.Kind) {
			c.Warnings = append(c.Warnings, fmt.Sprintf("it will be this cluster's own, and stay if the source of link %s revokes it; "+
				"if the source has it, let the link copy it first", l.Name))
		}
	}
}

// linkedSubjects maps each subject of the file that a link copies to the link's name. Such subjects are left alone: a
// version registered here would use an id that the source assigns to another schema.
func (p *plan) linkedSubjects() (owners map[string]string, ok bool) {
	links, ok := p.linksBeforeCreating("schemas", "", 0)
	links = slices.DeleteFunc(slices.Clone(links), func(l link) bool { return !l.copies("schema") })
	if len(links) == 0 {
		return nil, ok
	}
	topics, err := p.allTopics()
	if p.unreadable(err, "schemas", "", 0) {
		return nil, false
	}
	owners = map[string]string{}
	for _, s := range p.file.Schemas {
		name := schemaapi.TopicOf(s.Subject)
		t, exists := topics[name]
		for _, l := range links {
			mirrored := t.Mirror != nil && t.Mirror.Link == l.Name
			awaited := !exists && l.selector.Selects(name)
			if mirrored || awaited {
				owners[s.Subject] = l.Name
			}
		}
	}
	followReferences(p.file.versions, owners)
	return owners, true
}

// followReferences assigns each subject that is not named after a topic to the link that owns the subjects referring to
// it. If any referring subject is local, so is the referenced one.
func followReferences(versions []*version, owners map[string]string) {
	local := map[string]bool{}
	for _, v := range slices.Backward(versions) {
		owner := owners[v.of.Subject]
		for _, target := range v.targets {
			if target == nil {
				continue
			}
			subject := target.of.Subject
			if _, name := schemaapi.SplitSubject(subject); name == schemaapi.TopicOf(subject) && !local[subject] {
				owners[subject], local[subject] = owner, owner == ""
			}
		}
	}
}
