package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"html/template"
	"math"
	"os"
	"slices"
	"strings"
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
		xLabels  []float64
		of       func(result) ([]float64, []float64)
	}{
		{"MB/s, second by second", "seconds", nil, func(r result) ([]float64, []float64) {
			return perSecond(r, func(s second) float64 { return float64(s.bytes) / 1e6 })
		}},
		{"slowest answer of each second, ms", "seconds", nil, func(r result) ([]float64, []float64) {
			return perSecond(r, func(s second) float64 { return float64(s.max) / 1000 })
		}},
		{"latency by percentile, ms", "percentile", percentiles, curveOf},
	} {
		if svg := plot(p.title, p.x, p.xLabels, brokers, p.of); svg != "" {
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
	for i := range r.curve {
		xs = append(xs, float64(i))
	}
	return xs, r.curve
}

// plot draws a line per round, with a colour per broker. It returns "" if there are fewer than two points.
// xLabels, if set, name the x values 0, 1, 2 and so on.
func plot(title, xTitle string, xLabels []float64, brokers []named, of func(result) ([]float64, []float64)) string {
	const left, right, top, bottom = 70, 870, 50, 270
	maxX, maxY := 1.0, 0.001
	for _, b := range brokers {
		for _, r := range b.Rounds {
			xs, ys := of(r)
			if len(xs) < 2 {
				return ""
			}
			maxX, maxY = max(maxX, slices.Max(xs)), max(maxY, slices.Max(ys))
		}
	}
	svg := []byte(`<svg width="900" height="320" font-size="12">`)
	draw := func(format string, args ...any) { svg = fmt.Appendf(svg, format+"\n", args...) }
	label := func(x, y float64, anchor, colour, text string) {
		draw(`<text x="%.1f" y="%.1f" text-anchor="%s" fill="%s">%s</text>`, x, y, anchor, colour, template.HTMLEscapeString(text))
	}
	label(left, 30, "start", "black", title)
	label((left+right)/2, bottom+38, "middle", "black", xTitle)
	if xLabels == nil {
		xLabels = ticks(maxX)
		maxX = slices.Max(xLabels)
	}
	yTicks := ticks(maxY)
	atX := func(v float64) float64 { return left + (right-left)*v/maxX }
	atY := func(v float64) float64 { return bottom - (bottom-top)*v/slices.Max(yTicks) }
	for i, v := range xLabels {
		label(atX(maxX*float64(i)/float64(len(xLabels)-1)), bottom+18, "middle", "gray", fmt.Sprintf("%.6g", v))
	}
	for _, v := range yTicks {
		label(left-8, atY(v)+4, "end", "gray", fmt.Sprintf("%.6g", v))
		draw(`<path d="M%d %.1fH%d" stroke="#ddd"/>`, left, atY(v), right)
	}
	for i, b := range brokers {
		colour := []string{"#2a6fdb", "#c0632a"}[i%2]
		if len(brokers) > 1 {
			label(right, float64(20+16*i), "end", colour, b.Name)
		}
		for _, r := range b.Rounds {
			xs, ys := of(r)
			var points []byte
			for k := range xs {
				points = fmt.Appendf(points, "%.1f,%.1f ", atX(xs[k]), atY(ys[k]))
			}
			draw(`<polyline points="%s" fill="none" stroke="%s" stroke-width="2"/>`, points, colour)
		}
	}
	return string(svg) + "</svg>"
}

// ticks returns round, evenly spaced numbers from 0 to at least highest.
func ticks(highest float64) (all []float64) {
	step := math.Pow(10, math.Floor(math.Log10(highest)))
	if highest < 2*step {
		step /= 5
	} else if highest < 5*step {
		step /= 2
	}
	for i := range int(math.Ceil(highest/step)) + 1 {
		all = append(all, float64(i)*step)
	}
	return all
}
