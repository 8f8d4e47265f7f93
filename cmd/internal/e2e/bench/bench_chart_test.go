//go:build e2e

package bench

import (
	"fmt"
	"html"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

const chartFile = "comparison.svg"

// chartPanels are the lines of benchmarks.md that the README's chart shows, from left to right in two columns.
var chartPanels = []struct{ title, unit, row, line string }{
	{"Producing 64 KB batches to three replicas", "MB/s", "cluster", "64 KB batches, MB/s"},
	{"Median produce latency at 8 MB/s, three replicas", "ms", "cluster-latency", figureP50},
	{"Repeated replay from disk, one node", "MB/s", "old-read", allUncached + ", " + figureRate},
	{"p99 produce latency at 8 MB/s, three replicas", "ms", "cluster-latency", figureP99},
	{"First replay, before Chronik has defragmented", "MB/s", "consume", allUncached + ", " + figureRate},
	{"Median latency of one synchronous producer, one node", "ms", "latency", figureP50},
}

// The chart has its own background, so that it is legible on dark pages.
const chartHead = `<svg xmlns="http://www.w3.org/2000/svg" width="760" height="250" viewBox="0 0 760 250"
font-family="Helvetica, Arial, sans-serif" font-size="13" fill="#1f2328">
<title>Chronik beside Apache Kafka</title>
<rect width="760" height="250" rx="6" fill="#fff"/>
<text x="16" y="24" font-weight="bold">Higher is better</text>
<text x="396" y="24" font-weight="bold">Lower is better</text>
`

// drawChart returns an SVG image of the medians in benchmarks.md. Each panel has its own scale, which starts at 0.
func drawChart(t *testing.T, page string) (string, error) {
	const longestBar = 200
	var svg strings.Builder
	svg.WriteString(chartHead)
	var firstSetup string
	for i, panel := range chartPanels {
		_, section, _ := cutSection(t, page, panel.row)
		medians := regexp.MustCompile(regexp.QuoteMeta(panel.line) + ` \| ([\d.]+)[^|]*\| Kafka: ([\d.]+)`).FindStringSubmatch(section)
		if medians == nil {
			return "", fmt.Errorf("the row %s has no line %q; run it", panel.row, panel.line)
		}
		_, setup, _ := strings.Cut(strings.Join(strings.Fields(section), " "), "Measured with ")
		if i == 0 {
			firstSetup = setup
		}
		if setup != firstSetup {
			return "", fmt.Errorf("the rows %s and %s differ in machine or version; run all rows", chartPanels[0].row, panel.row)
		}
		ours, _ := strconv.ParseFloat(medians[1], 64)
		kafka, _ := strconv.ParseFloat(medians[2], 64)
		fmt.Fprintf(&svg, "<g transform=\"translate(%d %d)\">\n<text>%s</text>\n", 16+i%2*380, 52+i/2*68, html.EscapeString(panel.title))
		bar := func(y int, name, colour string, value float64) {
			width := longestBar * value / max(ours, kafka)
			fmt.Fprintf(&svg, `<text y="%d" fill="#59636e">%s</text>`, y+12, name)
			fmt.Fprintf(&svg, `<rect x="58" y="%d" width="%.0f" height="14" fill="%s"/>`, y, width, colour)
			fmt.Fprintf(&svg, "<text x=\"%.0f\" y=\"%d\">%s %s</text>\n", 64+width, y+12, significant(value), panel.unit)
		}
		bar(8, "Chronik", "#0969da", ours)
		bar(26, "Kafka", "#afb8c1", kafka)
		svg.WriteString("</g>\n")
	}
	return svg.String() + "</svg>\n", nil
}

// writeChart redraws the chart. After a run of only some of its rows on another machine, it keeps the old one.
func writeChart(t *testing.T) {
	svg, err := drawChart(t, e2e.ReadText(t, e2e.ManualPage("internals/benchmarks.md")))
	if err != nil {
		fmt.Println("the chart was not redrawn:", err)
		return
	}
	if err := os.WriteFile(e2e.ManualPage(chartFile), []byte(svg), 0o644); err != nil {
		t.Fatal(err)
	}
}

func TestChart(t *testing.T) {
	suite.Require(t, suite.Quick)
	t.Parallel()
	page := e2e.ReadText(t, e2e.ManualPage("internals/benchmarks.md"))
	if svg, err := drawChart(t, page); err != nil || svg != e2e.ReadText(t, e2e.ManualPage(chartFile)) {
		t.Errorf("%s does not show the figures of benchmarks.md; run task bench (error: %v)", chartFile, err)
	}
	before, section, after := cutSection(t, page, "latency")
	if _, err := drawChart(t, before+section+"on another machine\n"+after); err == nil {
		t.Error("figures of two machines were drawn together")
	}
}
