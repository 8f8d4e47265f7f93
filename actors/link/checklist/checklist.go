package checklist

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"chronik/actors/node/health"
	"chronik/actors/node/health/remedy"
)

// MaxDetails bounds Item.Details.
const MaxDetails = 1000

// Need is the action required before a promotion can proceed past an item.
type Need string

// The needs, in increasing order of severity.
const (
	// Confirmation requires the operator to confirm the command's prompt, or to pass --yes.
	Confirmation Need = "confirmation"
	// Wait requires the cluster to finish background work. Naming the item in --accept skips the wait.
	Wait Need = "wait"
	// Name requires the operator to name the item in --accept.
	Name Need = "name"
	// Fix requires the cause to be removed. Only a forced promotion ignores the item.
	Fix Need = "fix"
)

func (n Need) rank() int { return slices.Index([]Need{Confirmation, Wait, Name, Fix}, n) }

// Item is an entry of the list.
type Item struct {
	// Name is KIND, or KIND:SUBJECT.
	Name    string `json:"name"`
	Needs   Need   `json:"needs"`
	Problem string `json:"problem"`
	// Details names what the problem applies to.
	Details []string `json:"details,omitempty"`
	// Topics limits the item to promotions of these topics; empty means all topics.
	Topics []string      `json:"topics,omitempty"`
	Advice remedy.Advice `json:"advice"`
}

// Advise returns the item with its kind's default advice replaced.
func (i Item) Advise(format string, args ...any) Item {
	i.Advice = remedy.Advise(format, args...)
	return i
}

// On returns the item limited to the promotion of some topics.
func (i Item) On(topics ...string) Item {
	i.Topics = topics
	return i
}

// Kind returns the name of the item's kind.
func (i Item) Kind() string {
	kind, _, _ := strings.Cut(i.Name, ":")
	return kind
}

// Text returns the problem with its first details.
func (i Item) Text() string {
	if len(i.Details) == 0 {
		return i.Problem
	}
	return i.Problem + ": " + health.SomeOf(i.Details)
}

// List is a checklist, or a part of one.
type List []Item

// Add appends an item.
func (l *List) Add(item Item) { *l = append(*l, item) }

// AddIfAny appends an item of a kind if there are details.
func (l *List) AddIfAny(k Kind, details []string) {
	if len(details) == 0 {
		return
	}
	item := k.Item()
	item.Details = slices.Compact(slices.Sorted(slices.Values(details)))
	item.Details = item.Details[:min(len(item.Details), MaxDetails)]
	l.Add(item)
}

// Sorted returns the items ordered by decreasing severity, then by name.
func (l List) Sorted() List {
	return slices.SortedStableFunc(slices.Values(l), func(a, b Item) int {
		return cmp.Or(b.Needs.rank()-a.Needs.rank(), strings.Compare(a.Name, b.Name))
	})
}

// For returns the items that concern the promotion of the selected topics.
func (l List) For(selected func(topic string) bool) List {
	return slices.DeleteFunc(slices.Clone(l), func(i Item) bool {
		return len(i.Topics) > 0 && !slices.ContainsFunc(i.Topics, selected)
	})
}

// Open returns the items that block a promotion even after the operator has confirmed it. accepted lists the item names given
// with --accept; KIND:* matches all items of a kind.
func (l List) Open(accepted []string) List {
	names := map[string]bool{}
	for _, name := range accepted {
		names[name] = true
	}
	return slices.DeleteFunc(l.Sorted(), func(i Item) bool {
		named := names[i.Name] || names[i.Kind()+":*"]
		return i.Needs == Confirmation || (i.Needs != Fix && named)
	})
}

// CheckNames validates the arguments of --accept. It rejects unknown kinds, and kinds that need Fix.
func CheckNames(accepted []string) error {
	for _, name := range accepted {
		kind, _, _ := strings.Cut(name, ":")
		i := slices.IndexFunc(Kinds, func(k Kind) bool { return k.Name == kind })
		if i < 0 {
			return fmt.Errorf("unknown checklist item %.100q; `link status` lists the names", name)
		}
		if Kinds[i].Needs == Fix {
			return fmt.Errorf("checklist item %.100q cannot be accepted; remove its cause", name)
		}
	}
	return nil
}
