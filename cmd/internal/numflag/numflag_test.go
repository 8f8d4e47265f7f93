package numflag

import (
	"flag"
	"slices"
	"testing"

	"github.com/urfave/cli/v2"
)

func TestValues(t *testing.T) {
	var set flag.FlagSet
	for _, f := range Wrap([]cli.Flag{&cli.Int64Flag{Name: "n"}, &cli.DurationFlag{Name: "d"}}) {
		if err := f.Apply(&set); err != nil {
			t.Fatal(err)
		}
	}
	for name, cases := range map[string]map[string]string{
		"n": {"050": "50", "-009": "-9", "0": "0", "000": "0", "0100": "100", "0_10": "10", " 7\r": "7", "0x10": "16",
			"1_000": "1000", "1,000": "", "1.000": "", "1k": "", "": "", "99999999999999999999": ""},
		"d": {"010s": "10s", "2d": "48h0m0s", "1d1h": "25h0m0s", "30": "", "1day": "", "999999999d": ""},
	} {
		for text, want := range cases {
			err := set.Set(name, text)
			if got := set.Lookup(name).Value.String(); (err != nil) != (want == "") || (err == nil && got != want) {
				t.Errorf("%q: got %s, %v; want %q", text, got, err, want)
			}
		}
	}
}

func TestInts(t *testing.T) {
	var got []int
	app := cli.App{Flags: Wrap([]cli.Flag{&cli.IntSliceFlag{Name: "n"}}), Action: func(c *cli.Context) error {
		got = append(Ints(c, "n"), Ints(c, "absent")...)
		return nil
	}}
	if err := app.Run([]string{"x", "-n", "010,09", "-n", "0"}); err != nil || !slices.Equal(got, []int{10, 9, 0}) {
		t.Errorf("got %v, %v", got, err)
	}
}
