package textfile

import (
	"io"
	"strings"
	"testing"
	"testing/iotest"
)

func TestLines(t *testing.T) {
	for text, want := range map[string]string{"": "", "a": "a", "a\r\nb\rc\n": "a|b|c|", Mark + "a\n" + Mark + "b": "a|b",
		"\xff\xfe\xe9\x00\r\x00b\x00": "é|b", "\xfe\xff\x00\xe9": "é", "\xe9": "\xe9", Mark + "\xe9": "\xe9"} {
		if got := strings.Join(Lines([]byte(text)), "|"); got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
		streamed, err := io.ReadAll(NewReader(iotest.OneByteReader(strings.NewReader(text))))
		if err != nil || string(streamed) != string(Decode([]byte(text))) {
			t.Errorf("%q was streamed as %q, %v", text, streamed, err)
		}
	}
}
