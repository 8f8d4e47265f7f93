package config

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
)

func clientRacksOf(text string) (ClientRacks, error) {
	r := findBroker(ClientRacksName)
	v, err := r.parse(text)
	if err != nil {
		return nil, err
	}
	var b Broker
	r.broker(&b, v)
	return b.ClientRacks, nil
}

func TestClientRacks(t *testing.T) {
	racks, err := clientRacksOf("10.0.0.0/8:wide, 10.0.16.9/20 : b,,10.0.16.0/20:b,10.0.16.7/32:host,fd00::/16:six,fe80::/10:/dc:1," +
		"::ffff:192.0.2.0/120:mapped,")
	if err != nil {
		t.Fatal(err)
	}
	for address, want := range map[string]string{"10.9.9.9": "wide", "10.0.16.0": "b", "10.0.31.255": "b", "10.0.32.0": "wide",
		"10.0.16.7": "host", "::ffff:10.0.16.1": "b", "fd00::1": "six", "fe80::1%eth0": "/dc:1", "192.0.2.1": "mapped",
		"11.0.0.0": "", "::1": ""} {
		if got := racks.Of(netip.MustParseAddr(address)); got != want {
			t.Errorf("%s is in %q, want %q", address, got, want)
		}
	}
	all, _ := clientRacksOf("0.0.0.0/0:a,::/0:b")
	if got := all.Of(netip.Addr{}); got != "" {
		t.Errorf("no address is in %q", got)
	}
}

func TestInvalidClientRacks(t *testing.T) {
	var many strings.Builder
	for i := range maxClientRacks {
		fmt.Fprintf(&many, "10.%d.%d.0/24:a,", i/256, i%256)
	}
	if racks, err := clientRacksOf(many.String()); len(racks) != maxClientRacks {
		t.Errorf("%d entries, %v", len(racks), err)
	}
	refusals := map[string][]string{
		"use SUBNET:RACK": {"a", "10.0.0.1:a", "10.0.0.0/20", "10.0.0.0/20:", "10.0.0.0/33:a", "a:10.0.0.0/20", "[fd00::]/16:a",
			"10.0.0.0/20:a 10.0.16.0/20:b", "10.0.0.0/20:a\x1b[0m", "10.0.0.0/20:\xff"},
		"10.0.0.0/20 has two racks": {"10.0.0.0/20:a,10.0.0.1/20:b", "10.0.0.0/20:a,::ffff:10.0.0.0/116:b"},
		"more than 1000 entries":    {many.String() + "11.0.0.0/8:a"},
	}
	for want, texts := range refusals {
		for _, text := range texts {
			if _, err := clientRacksOf(text); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%.50q: %v, want %q", text, err, want)
			}
		}
	}
}

// FuzzClientRacks checks that an accepted list means the same in any order, and that each entry can match.
func FuzzClientRacks(f *testing.F) {
	f.Add("10.0.0.0/8:a,10.0.0.0/20:b,fd00::/16:c,::ffff:10.1.0.0/112:d,::ffff:0.0.0.0/95:e")
	f.Fuzz(func(t *testing.T, text string) {
		racks, err := clientRacksOf(text)
		entries := strings.Split(text, ",")
		slices.Reverse(entries)
		reversed, other := clientRacksOf(strings.Join(entries, ","))
		if (err == nil) != (other == nil) {
			t.Fatalf("%v, but reversed %v", err, other)
		}
		for _, s := range racks {
			first := s.subnet.Addr()
			if got := racks.Of(first); got == "" || got != reversed.Of(first) {
				t.Fatalf("%s is in %q, but reversed in %q", first, got, reversed.Of(first))
			}
		}
	})
}
