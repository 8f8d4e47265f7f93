package e2e

import (
	"encoding/json"
	"os"
	"testing"

	"chronik/cmd/internal/history"
)

// Figure records a measurement for `task figures`, which sets CHRONIK_FIGURES_OUT to the name of a file. A
// test may record several values with the same name.
func Figure(t testing.TB, name string, value float64) {
	t.Helper()
	file := os.Getenv("CHRONIK_FIGURES_OUT")
	if file == "" {
		return
	}
	f, err := os.OpenFile(file, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if err := json.NewEncoder(f).Encode(Noted{t.Name(), name, value}); err != nil {
		t.Fatal(err)
	}
}

type Noted struct {
	Test, Name string
	Value      float64
}

// Judged records how many anomalies the history checker found among the acknowledged records.
func Judged(t testing.TB, acked int64, found []history.Anomaly) {
	t.Helper()
	n := map[string]float64{}
	for _, a := range found {
		switch a.Name {
		case "lost-write", "lost-ack":
			n["lost"]++
		case "duplicate":
			n["duplicated"]++
		case "nonmonotonic-send", "int-nonmonotonic-send", "inconsistent-offsets":
			n["reordered"]++
		}
	}
	Figure(t, "acked", float64(acked))
	for _, name := range []string{"lost", "duplicated", "reordered"} {
		Figure(t, name, n[name])
	}
}
