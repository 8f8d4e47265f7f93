package main

import (
	"strings"
	"testing"
)

// TestPlotEscapesText: the plot goes into the report as it is, and its legend shows names from the command line.
func TestPlotEscapesText(t *testing.T) {
	brokers := []named{{Name: "<b>&", Rounds: []result{{}}}, {Name: "other", Rounds: []result{{}}}}
	svg, err := plot("title", "x", brokers, func(result) ([]float64, []float64) { return []float64{1, 2}, []float64{3, 4} })
	if err != nil {
		t.Fatal(err)
	}
	if strings.Contains(svg, "<b>") || !strings.Contains(svg, "&lt;b&gt;&amp;") {
		t.Errorf("the name is not escaped:\n%s", svg)
	}
}
