package config

import "testing"

func TestRackOfAddress(t *testing.T) {
	b, err := EffectiveBroker(nil, map[string]string{ClientRackSubnets: "10.0.0.0/8=wide, 10.1.2.3/16 = narrow,fe80::/10=six"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	for address, want := range map[string]string{"10.2.0.1": "wide", "10.1.0.1": "narrow", "::ffff:10.1.0.1": "narrow",
		"fe80::1%eth0": "six", "11.0.0.1": "", "host": ""} {
		if got := b.ClientRacks.RackOf(address); got != want {
			t.Errorf("%s is in %q, expected %q", address, got, want)
		}
	}
	for _, text := range []string{"10.0.0.0/8", "10.0.0.0=a", "a=10.0.0.0/8", "10.0.0.0/8=", "::ffff:10.0.0.0/104=a",
		"10.0.0.0/8=a,10.0.0.1/8=b"} {
		if _, _, err := acceptBroker(ClientRackSubnets, text); err == nil {
			t.Errorf("%s is accepted", text)
		}
	}
}

// FuzzSubnets checks that no entry of an accepted config is skipped, and that each subnet has a rack.
func FuzzSubnets(f *testing.F) {
	f.Add("10.0.0.0/8=a, ::/0=b")
	f.Fuzz(func(t *testing.T, text string) {
		_, v, err := acceptBroker(ClientRackSubnets, text)
		if err != nil {
			return
		}
		subnets := parseSubnets(v.list)
		if len(subnets) != len(v.list) {
			t.Fatalf("%q has the subnets %v", text, subnets)
		}
		for _, n := range subnets {
			if subnets.RackOf(n.prefix.Addr().String()) == "" {
				t.Errorf("%v has no rack", n.prefix)
			}
		}
	})
}
