package config

import (
	"math"
	"slices"
	"strings"
)

// ListenerLimits are the limits of one listener, which apply besides those of the node.
type ListenerLimits struct{ Connections, ConnectionRate int }

// ListenerTuning are the configs outside TLS and SASL that a listener may have of its own.
var ListenerTuning = []string{"max.connections", "max.connection.creation.rate", "num.network.threads"}

// Listener returns the limits of a listener, whose name is in upper case.
func (a *Access) Listener(name string) ListenerLimits {
	if limits, ok := a.byListener[name]; ok {
		return limits
	}
	return ListenerLimits{math.MaxInt32, math.MaxInt32}
}

// setListenerLimits applies sources of configs, of which later ones have precedence.
func (a *Access) setListenerLimits(sources ...map[string]string) {
	a.byListener = map[string]ListenerLimits{}
	for _, configs := range sources {
		for _, name := range sortedKeys(configs) {
			listener, _, key := SplitListenerKey(name)
			if !slices.Contains(ListenerTuning, key) {
				continue
			}
			listener = strings.ToUpper(listener)
			limits := a.Listener(listener)
			switch _, v, err := acceptBroker(name, configs[name]); {
			case err != nil:
			case key == "max.connections":
				limits.Connections = int(v.num)
			case key == "max.connection.creation.rate":
				limits.ConnectionRate = int(v.num)
			}
			a.byListener[listener] = limits
		}
	}
}

// checkListenerOpen refuses limits that close all listeners, since no client could undo them.
func (a *Access) checkListenerOpen(static map[string]string) error {
	all, _ := clientEndpoints(static, keyListeners)
	if len(all) == 0 {
		all = []Endpoint{{Name: PlaintextListener}}
	}
	if slices.ContainsFunc(all, func(e Endpoint) bool { return a.Listener(e.Name).Connections > 0 }) {
		return nil
	}
	return refuse("max.connections", "max.connections cannot be zero for every listener.")
}

// listenerConfigRows returns the rows of the listener.name.* configs that are set.
func (l *layers) listenerConfigRows() (rows []row) {
	seen := map[string]bool{}
	l.each(func(configs map[string]string, _ Source) {
		for name := range configs {
			if r := listenerRow(name); r != nil && !seen[name] {
				rows, seen[name] = append(rows, *r), true
			}
		}
	})
	return rows
}
