package datacmd

import (
	"bufio"
	"strings"
	"testing"

	"chronik/cmd/chronik-server/admin"
)

func TestReadLineIsBounded(t *testing.T) {
	in := bufio.NewReaderSize(strings.NewReader(strings.Repeat("a", 40)+"\n"+strings.Repeat("b", 41)), 16)
	if line, err := readLine(in, nil, 40); len(line) != 40 || err != nil {
		t.Errorf("got %q, %v", line, err)
	}
	if _, err := readLine(in, nil, 40); err == nil || !strings.Contains(err.Error(), "longer than") {
		t.Errorf("got %v for a line over the limit", err)
	}
}

func TestInputFromWindows(t *testing.T) {
	const line = "\ufeff{\"value\":1}\r"
	for json, want := range map[bool]string{true: "11", false: line + line} {
		f, got := &lineFormat{json: json, warning: make(chan string, 1)}, ""
		err := f.feed(strings.NewReader(line+"\n"+line+"\n"), 100, func(r admin.Record) error {
			got += string(r.Value)
			return nil
		})
		if err != nil || got != want || (len(f.warning) == 0) != json {
			t.Errorf("JSON %v: got %q, %v, %d warnings", json, got, err, len(f.warning))
		}
	}
}
