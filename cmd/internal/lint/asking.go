package lint

import (
	"go/ast"
	"go/token"
	"strings"
)

// handMade are the directories and files that set timers or address metadata commands without package ask, and why.
var handMade = map[string]string{
	"actors/ask":       "it is the shared way",
	"actors/actortest": "the simulation is outside the actors",
	"actors/metadata":  "it queues commands for itself",

	"actors/runtime.go":                    "AwaitCommand is for goroutines outside the actors",
	"actors/api/command.go":                perRequest,
	"actors/api/unregister_controller.go":  perRequest,
	"actors/connection/timers.go":          hotPath,
	"actors/peerlink/conn.go":              "another actor cancels the timer of a lent frame",
	"actors/walwriter/zerofill.go":         hotPath,
	"actors/replica/mirror_recovery.go":    perReplica,
	"actors/group/actor.go":                "each group has one timer for all its deadlines, and no Box",
	"actors/broker/broker.go":              "the node's tick allocates nothing for a timer",
	"actors/link/kafkaclient":              "its timers are on the path of mirrored batches, and end with the client",
	"actors/broker/aside.go":               offActor,
	"actors/node/divergence/divergence.go": offActor,
	"actors/broker/reconcile.go":           forAnother,
	"actors/pace.go":                       forAnother,
	"actors/segmentio/segmentio.go":        forAnother,
}

const (
	perRequest = "a handler waits through its connection, which has no Box"
	perReplica = "a Box would add to the memory of each idle replica"
	hotPath    = "it is on the path of produce requests"
	offActor   = "the callback uses the disk, and so must run outside the actor"
	forAnother = "the timer sends to another actor"
)

// checkAsking reports timers set directly on the clock, and metadata commands sent without Box.Command.
func (v *visitor) checkAsking(f *ast.File, rel string) {
	for place := range handMade {
		if place == rel || inside(rel, place) {
			return
		}
	}
	if v.test {
		return
	}
	ast.Inspect(f, func(n ast.Node) bool {
		if setsTimer(n) {
			v.say(n.Pos(), "a hand-made timer; use Box.After of package ask, or give the reason in handMade")
		}
		if v.addressesCommand(n) {
			v.say(n.Pos(), "a hand-made metadata command; use ask.Propose or Box.Command, or give the reason in handMade")
		}
		return true
	})
}

// setsTimer reports whether a node is the method After of something that is called clock.
func setsTimer(n ast.Node) bool {
	method, ok := n.(*ast.SelectorExpr)
	if !ok || method.Sel.Name != "After" {
		return false
	}
	receiver := method.X
	if field, ok := receiver.(*ast.SelectorExpr); ok {
		receiver = field.Sel
	}
	name, ok := receiver.(*ast.Ident)
	return ok && strings.EqualFold(name.Name, "clock")
}

// addressesCommand reports whether a node makes a MetaCommand that can be sent. Box.Command takes a value, and sets
// its ReplyTo and Deadline.
func (v *visitor) addressesCommand(n ast.Node) bool {
	switch n := n.(type) {
	case *ast.UnaryExpr:
		literal, ok := n.X.(*ast.CompositeLit)
		return ok && n.Op == token.AND && v.isCommand(literal)
	case *ast.CompositeLit:
		return v.isCommand(n) && (hasField(n, "ReplyTo") || hasField(n, "Deadline"))
	}
	return false
}

func (v *visitor) isCommand(literal *ast.CompositeLit) bool {
	name, ok := literal.Type.(*ast.SelectorExpr)
	if !ok || name.Sel.Name != "MetaCommand" {
		return false
	}
	pkg, ok := name.X.(*ast.Ident)
	return ok && v.imports[pkg.Name] == "chronik/actors/message"
}

func hasField(literal *ast.CompositeLit, field string) bool {
	for _, e := range literal.Elts {
		if pair, ok := e.(*ast.KeyValueExpr); ok {
			if key, ok := pair.Key.(*ast.Ident); ok && key.Name == field {
				return true
			}
		}
	}
	return false
}
