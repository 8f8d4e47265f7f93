package datacmd

import (
	"bufio"
	"strings"
	"testing"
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
