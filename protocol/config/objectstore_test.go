package config

import (
	"strings"
	"testing"
)

func TestParseLocation(t *testing.T) {
	for text, want := range map[string]string{
		"s3://bucket": "s3://bucket", "s3://bucket/": "s3://bucket", "s3://my.bucket/a/b=1/": "s3://my.bucket/a/b=1",
		"file:///mnt//x/../a b/": "file:///mnt/a b", "az://my-box/a.b/c/": "az://my-box/a.b/c", "az://box": "az://box",
		"az://box@acct/a@b/": "az://box@acct/a@b",
	} {
		if l, err := ParseLocation(text); err != nil || l.String() != want {
			t.Errorf("%s: got %v (%v), want %s", text, l, err, want)
		}
	}
	for _, text := range []string{"", "private", "s3://", "s3://id:private@bucket/x", "s3://bucket/x?key=private",
		"s3://bucket//private", "s3://bucket/../private", "s3://Private", "https://private/x", "file://private",
		"az://private.box", "az://private--box", "az://box@private.blob/x", "az://box@/private", "s3://box@private/x", "az://box?sig=private", "az://box/private./x", "az", "s3",
		"file:///", "file:///private\n", "s3://bucket/" + strings.Repeat("a", 501)} {
		if l, err := ParseLocation(text); err == nil || strings.Contains(err.Error(), "private") {
			t.Errorf("%q: got %v (%v)", text, l, err)
		}
	}
}

func TestLocationsOverlap(t *testing.T) {
	own := Location{Bucket: "b", Path: "a/b"}
	for other, want := range map[Location]bool{own: true, {false, "b", "", ""}: true, {false, "b", "a/b/c", ""}: true, {false, "b", "a/bc", ""}: false,
		{false, "bb", "a/b", ""}: false, {false, "", "/b/a/b", ""}: false, {true, "b", "a/b", ""}: false} {
		if own.Overlaps(other) != want || other.Overlaps(own) != want {
			t.Errorf("%v: want %v", other, want)
		}
	}
}

func TestOverlapAcrossAccounts(t *testing.T) {
	own := Location{Azure: true, Bucket: "b", Account: "acct"}
	for account, want := range map[string]bool{"acct": true, "": true, "other": false} {
		other := Location{Azure: true, Bucket: "b", Path: "p", Account: account}
		if own.Overlaps(other) != want || other.Overlaps(own) != want {
			t.Errorf("%v: want %v", other, want)
		}
	}
}

func FuzzParseLocation(f *testing.F) {
	f.Add("s3://bucket/a/b/")
	f.Add("az://box/a")
	f.Add("az://box@acct/a")
	f.Add("file:///a/../b")
	f.Fuzz(func(t *testing.T, text string) {
		if l, err := ParseLocation(text); err == nil {
			if again, err := ParseLocation(l.String()); err != nil || again != l {
				t.Fatalf("%q is %v, and then %v (%v)", text, l, again, err)
			}
		}
	})
}
