package config

import "testing"

// TestGroupWithoutConfigs checks that GroupOf is cheap for groups without configs of their own, like most
// groups, since it is called for every request.
func TestGroupWithoutConfigs(t *testing.T) {
	b, err := EffectiveBroker(&Settings{}, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	if n := testing.AllocsPerRun(10, func() { GroupOf(nil, b) }); n >= float64(len(groupRows)) {
		t.Errorf("%v allocations", n)
	}
}
