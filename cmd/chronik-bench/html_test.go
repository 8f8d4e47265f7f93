package main

import (
	"strings"
	"testing"
)

// TestPlotEscapesText: the plot goes into the report as it is, and its legend shows names from the command line.
func TestPlotEscapesText(t *testing.T) {
	brokers := []named{{Name: "<b>&", Rounds: []result{{}}}, {Name: "other", Rounds: []result{{}}}}
	svg := plot("title", "x", nil, brokers, func(result) ([]float64, []float64) { return []float64{1, 2}, []float64{3, 4} })
	if strings.Contains(svg, "<b>") || !strings.Contains(svg, "&lt;b&gt;&amp;") {
		t.Errorf("the name is not escaped:\n%s", svg)
	}
	if line := `points="470.0,105.0 870.0,50.0 "`; strings.Count(svg, line) != 2 {
		t.Errorf("want two lines with %s:\n%s", line, svg)
	}
}

func TestPercentilesLabelTheirPoints(t *testing.T) {
	svg := plot("title", "x", percentiles, []named{{Rounds: []result{{curve: percentiles}}}}, curveOf)
	for _, want := range []string{`x="470.0" y="288.0" text-anchor="middle" fill="gray">99<`, " 470.0,52.2 "} {
		if !strings.Contains(svg, want) {
			t.Errorf("no %s in\n%s", want, svg)
		}
	}
}
