package config

import (
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
)

func TestPlain(t *testing.T) {
	for given, want := range map[string]string{
		"retention.ms=7d": "604800000", "retention.ms= 1h 30min ": "5400000", "retention.ms=010s": "10000",
		"retention.ms=-1": "-1", "retention.ms=soon": "soon", "retention.ms=-1d": "-1d", "retention.ms=1e3": "1e3",
		"log.retention.hours=2d": "48", "segment.bytes=1GiB": "1073741824", "retention.bytes=1.5 GB": "1500000000",
		"autopilot.move.bytes.per.second=1MiB": "1048576", "broker.rack=1d": "1d", "num.partitions=1KB": "1KB",
		"log.retention.hours=90min": "whole number of hours", "retention.ms=6m": "unknown unit", "segment.bytes=1G": "unknown unit",
		"retention.ms=1GiB": "unknown unit", "retention.bytes=9000000TiB": "too large",
	} {
		name, text, _ := strings.Cut(given, "=")
		got, err := Plain(name, text)
		if got != want && (err == nil || !strings.Contains(err.Error(), want)) {
			t.Errorf("%s: got %q, %v; want %s", given, got, err, want)
		}
	}
}

func TestReadableConvertsBack(t *testing.T) {
	if got := Readable("retention.ms", "604800000") + Readable("segment.bytes", "1073741824") + Readable("retention.ms", "-1"); got != "7d1GiB" {
		t.Error(got)
	}
	random := rand.New(rand.NewPCG(1, 2))
	for range 1000 {
		name := []string{"retention.ms", "log.retention.hours", "segment.bytes"}[random.IntN(3)]
		text := strconv.FormatInt(random.Int64N(1000)*[]int64{1, 3_600_000, 1 << 30, 1 << 52}[random.IntN(4)], 10)
		if readable := Readable(name, text); readable != "" {
			if back, err := Plain(name, readable); back != text {
				t.Fatalf("%s=%s reads %s, which gives %s, %v", name, text, readable, back, err)
			}
		}
	}
}
