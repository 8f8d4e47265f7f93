package config

import (
	"strconv"
	"strings"
)

const (
	keyCopyRate = "replica.copy.max.bytes.per.second"
	keyMoveRate = "autopilot.move.bytes.per.second"
	// level6MoveRate is the highest move rate that release 0.5.0 accepts.
	level6MoveRate = 64 << 20
	// keyUncappedMoveRate holds a higher rate in registered settings. Release 0.5.0 ignores unknown names there.
	keyUncappedMoveRate = keyMoveRate + ".uncapped"
)

func moveRateNeed(name, text string) Need {
	if exceedsLevel6MoveRate(text) {
		return Need{7, name + " above 64 MiB/s"}
	}
	return Need{}
}

func exceedsLevel6MoveRate(text string) bool {
	rate, err := strconv.ParseInt(strings.TrimSpace(text), 10, 64)
	return err == nil && rate > level6MoveRate
}

// capMoveRate keeps registered settings valid for release 0.5.0, which rejects all of them if one is out of range.
func capMoveRate(settings map[string]string) map[string]string {
	if !exceedsLevel6MoveRate(settings[keyMoveRate]) {
		return settings
	}
	return Merge(settings, map[string]string{
		keyMoveRate: strconv.Itoa(level6MoveRate), keyUncappedMoveRate: settings[keyMoveRate]})
}

// uncapMoveRate is the reverse of capMoveRate.
func uncapMoveRate(settings map[string]string) map[string]string {
	rate, capped := settings[keyUncappedMoveRate]
	if !capped {
		return settings
	}
	out := Merge(settings)
	delete(out, keyUncappedMoveRate)
	if out[keyMoveRate] == strconv.Itoa(level6MoveRate) { // otherwise release 0.5.0 has changed or removed the rate
		out[keyMoveRate] = rate
	}
	return out
}
