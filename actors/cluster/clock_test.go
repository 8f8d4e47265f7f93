package cluster

import "testing"

func TestTime(t *testing.T) {
	const day = 86_400_000
	right := ClockReading{}
	ahead := ClockReading{Wall: day}
	behind := ClockReading{Wall: -day}
	leapt, fell := ClockReading{Wall: day, Jump: day}, ClockReading{Wall: -day, Jump: -day}
	agreed := Time{}.Next([]ClockReading{right, right}, 3)
	for name, c := range map[string]struct {
		before            Time
		readings          []ClockReading
		members           int
		reached, estimate int64
		confirmed, steady bool
	}{
		"one ahead":            {Time{}, []ClockReading{ahead, right, right}, 3, 0, 0, true, true},
		"one of four behind":   {Time{}, []ClockReading{behind, right, right, right}, 4, 0, 0, true, true},
		"half ahead":           {agreed, []ClockReading{ahead, ahead, right, right}, 4, 0, 0, true, false},
		"two of five ahead":    {agreed, []ClockReading{ahead, ahead, right}, 5, 0, 0, true, false},
		"a tie from the start": {Time{}, []ClockReading{behind, right}, 3, -day, 0, true, false},
		"a minority":           {agreed, []ClockReading{ahead, ahead}, 5, day, 0, false, false},
		"one jumps":            {agreed, []ClockReading{leapt, right, right}, 3, 0, 0, true, true},
		"all jump ahead":       {agreed, []ClockReading{leapt, leapt, leapt}, 3, 0, day, true, false},
		"all jump back":        {agreed, []ClockReading{fell, fell, fell}, 3, -day, -day, true, false},
	} {
		got := c.before.Next(c.readings, c.members)
		if got.Reached != c.reached || got.Estimate != c.estimate || got.Confirmed != c.confirmed || got.Steady != c.steady {
			t.Errorf("%s: %+v", name, got)
		}
	}
}
