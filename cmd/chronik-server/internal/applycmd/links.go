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
	"chronik/protocol/schemaapi"
)

// link is a cluster link that copies from its source, now or once it is resumed.
type link struct {
	admincall.LinkInfo
	selector *cluster.ClusterLink
}

func readLinks(r *command.Run) (links []link, err error) {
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

// linksBeforeCreating returns the links, or false if an item must not be created because they cannot be read. A caller
// who may not read them creates what the file names.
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

// leaveTopicToLink notes a missing topic that a link selects, and returns true if the topic must not be created. A local
// one would never be mirrored.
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

// leaveToLink notes an existing item whose link would undo a change, and returns true if so.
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

// linkedSubjects returns the subjects of the file that are left to links, with the names of those. A version that is
// registered here would take an id that the source gives to another schema.
func (p *plan) linkedSubjects() (owners map[string]string, ok bool) {
	links, ok := p.linksBeforeCreating("schemas", "", 0)
	links = slices.DeleteFunc(slices.Clone(links), func(l link) bool { return !l.copies("schema") })
	if len(links) == 0 {
		return nil, ok
	}
	topics, err := command.Query(p.r, func(ctx context.Context) (map[string]admin.FoundTopic, error) {
		return p.r.Client.Topics.Find(ctx)
	})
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

// followReferences gives a subject without a topic the owner of the subjects that refer to it. It is local if one of them is.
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
