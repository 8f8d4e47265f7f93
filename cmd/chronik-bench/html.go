package main

import (
	"bytes"
	"encoding/json"
	"html/template"
	"os"
	"strings"

	chart "github.com/go-analyze/charts/chartdraw"
	"github.com/go-analyze/charts/chartdraw/drawing"
)

var page = template.Must(template.New("report").Parse(`<!doctype html><meta charset="utf-8"><title>chronik-bench</title>
<style>body{font:14px sans-serif;margin:2em;max-width:1000px}pre{background:#f4f4f4;padding:1em;overflow:auto}td,th{padding:.2em 1em;text-align:right}</style>
<h1>chronik-bench</h1><p><code>{{.Command}}</code></p>
<table><tr><th>broker<th>round<th>MB/s<th>p50 ms<th>p99 ms<th>p99.9 ms<th>max ms<th>CPU-s/GB<th>refused<th>late</tr>
{{range .Brokers}}{{$n := .Name}}{{range $i, $r := .Rounds}}<tr><td>{{$n}}<td>{{$i}}<td>{{printf "%.1f" $r.MBPerSec}}<td>{{printf "%.2f" $r.P50}}<td>{{printf "%.2f" $r.P99}}<td>{{printf "%.2f" $r.P999}}<td>{{printf "%.2f" $r.Max}}<td>{{printf "%.2f" $r.CPUPerGB}}<td>{{$r.Refusals}}<td>{{$r.Late}}</tr>
{{end}}{{end}}</table>
{{range .Plots}}{{.}}
{{end}}<pre>{{.JSON}}</pre>
`))

// writeReport writes a self-contained HTML file with the figures and three plots.
func writeReport(file string, v any, brokers []named) error {
	raw, err := json.MarshalIndent(v, "", "  ")
	if err != nil {
		return err
	}
	var plots []template.HTML
	for _, p := range []struct {
		title, x string
		of       func(result) ([]float64, []float64)
	}{
		{"MB/s, second by second", "seconds", func(r result) ([]float64, []float64) {
			return perSecond(r, func(s second) float64 { return float64(s.bytes) / 1e6 })
		}},
		{"slowest answer of each second, ms", "seconds", func(r result) ([]float64, []float64) {
			return perSecond(r, func(s second) float64 { return float64(s.max) / 1000 })
		}},
		{"latency by percentile, ms", "percentile (50 to 99.99, in equal steps)", curveOf},
	} {
		svg, err := plot(p.title, p.x, brokers, p.of)
		if err != nil {
			return err
		}
		if svg != "" {
			plots = append(plots, template.HTML(svg))
		}
	}
	var b bytes.Buffer
	if err := page.Execute(&b, map[string]any{"Command": strings.Join(os.Args, " "), "Brokers": brokers, "Plots": plots, "JSON": string(raw)}); err != nil {
		return err
	}
	return os.WriteFile(file, b.Bytes(), 0o644)
}

func perSecond(r result, of func(second) float64) (xs, ys []float64) {
	for i, s := range r.seconds {
		xs, ys = append(xs, float64(i+1)), append(ys, of(s))
	}
	return xs, ys
}

func curveOf(r result) (xs, ys []float64) {
	for i, p := range r.curve {
		if p.quantile >= 50 && p.quantile < 100 {
			xs, ys = append(xs, float64(i)), append(ys, p.ms)
		}
	}
	return xs, ys
}

// plot draws a line per round, with a colour per broker. It returns "" if there are fewer than two points.
func plot(title, x string, brokers []named, of func(result) ([]float64, []float64)) (string, error) {
	c := chart.Chart{Title: title, Width: 900, Height: 320, Background: chart.Style{Padding: chart.Box{Top: 50, Left: 20}}, XAxis: chart.XAxis{Name: x}}
	top := 0.0
	for i, b := range brokers {
		for k, r := range b.Rounds {
			xs, ys := of(r)
			if len(xs) < 2 {
				return "", nil
			}
			for _, y := range ys {
				top = max(top, y)
			}
			s := chart.ContinuousSeries{XValues: xs, YValues: ys, Style: chart.Style{StrokeWidth: 2, StrokeColor: drawing.ColorFromHex([]string{"2a6fdb", "c0632a"}[i%2])}}
			if k == 0 {
				s.Name = b.Name
			}
			c.Series = append(c.Series, s)
		}
	}
	c.YAxis = chart.YAxis{Range: &chart.ContinuousRange{Min: 0, Max: max(top, 0.001) * 1.05}}
	if len(brokers) > 1 {
		c.Elements = []chart.Renderable{chart.Legend(&c)}
	}
	var b bytes.Buffer
	if err := c.Render(chart.SVG, &b); err != nil {
		return "", err
	}
	return b.String(), nil
}
