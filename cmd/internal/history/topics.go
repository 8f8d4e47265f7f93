package history

import (
	"maps"
	"math"
	"slices"

	"github.com/anishathalye/porcupine"
)

// existence is porcupine's model of a topic: the state is whether it exists, the input is the operation.
//
// A refused creation or deletion only shows the state after it, not the one before. Brokers repeat a request
// when they lose the leader, as Apache Kafka's do, so that the refusal may be the response to the second
// attempt after a successful first one.
var existence = porcupine.Model{
	Init: func() any { return false },
	Step: func(there, input, output any) (bool, any) {
		switch op := input.(*Op); op.F {
		case Create:
			return op.Type != OK || !there.(bool), true
		case Delete:
			return op.Type != OK || there.(bool), false
		}
		return there == output, there
	},
}

// topics finds topics whose creations, deletions and listings are not linearizable: no order explains their
// outcomes in which each takes effect between its request and its response.
func (c *checker) topics() {
	names := map[string]bool{}
	for i := range c.h {
		if op := &c.h[i]; op.F == Create || op.F == Delete {
			for _, name := range op.Keys {
				names[name] = true
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(names)) {
		if ops := c.about(name); !porcupine.CheckOperations(existence, ops) {
			c.flag("metadata", -1, "%s: no order explains the answers to %d operations on it", name, len(ops))
		}
	}
}

// about returns the operations that concern a topic. One of unknown outcome may take effect at any time after
// its start; if it never does, that is the same as after all others.
func (c *checker) about(name string) (ops []porcupine.Operation) {
	for i := range c.h {
		op := &c.h[i]
		named, ended := slices.Contains(op.Keys, name), op.Ended
		switch {
		case op.F == Topics && op.Type == OK:
		case (op.F == Create || op.F == Delete) && named:
			if op.Type == Info {
				ended = math.MaxInt64
			}
		default:
			continue
		}
		ops = append(ops, porcupine.Operation{ClientId: op.Process, Input: op, Output: named, Call: op.Began, Return: ended})
	}
	return ops
}
