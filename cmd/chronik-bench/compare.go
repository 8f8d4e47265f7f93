package main

import (
	"encoding/json"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"syscall"
	"time"
)

// named has the results of all rounds with one broker.
type named struct {
	Name   string   `json:"bootstrap"`
	Rounds []result `json:"rounds"`
}

// spread is the median, minimum and maximum of the rounds' ratios.
type spread struct {
	Median float64 `json:"median"`
	Min    float64 `json:"min"`
	Max    float64 `json:"max"`
}

func spreadOf(ratios []float64) spread {
	slices.Sort(ratios)
	n := len(ratios)
	return spread{(ratios[(n-1)/2] + ratios[n/2]) / 2, ratios[0], ratios[n-1]}
}

type comparison struct {
	Brokers []named           `json:"brokers"`
	Ratios  map[string]spread `json:"ratios"` // of the first broker to the second, per round
}

// runCompare alternates between two brokers. Each round uses a topic of its own, unless an existing one is
// read.
func runCompare(m mode, o options) error {
	c := comparison{Brokers: []named{{Name: o.compare[0]}, {Name: o.compare[1]}}, Ratios: map[string]spread{}}
	pids := o.pids
	if n := len(pids); n > 0 && n != 2 {
		return fmt.Errorf("--pid: with --compare, give one process per broker, A's first")
	}
	ends := make(chan os.Signal, 1)
	signal.Notify(ends, os.Interrupt, syscall.SIGTERM)
	for round := range o.rounds {
		for i := range c.Brokers {
			one := o
			one.bootstrap, one.compare = o.compare[i], nil
			if len(pids) > 0 {
				one.pids = pids[i : i+1]
			}
			if o.partitions > 0 {
				one.topic = fmt.Sprintf("%s-%d-%d", o.topic, time.Now().UnixNano(), round)
			}
			r, err := measureUntil(ends, m, one)
			if o.partitions > 0 {
				if e := remove(one); err == nil {
					err = e
				}
			}
			if err != nil {
				return fmt.Errorf("%s, round %d: %w", one.bootstrap, round+1, err)
			}
			c.Brokers[i].Rounds = append(c.Brokers[i].Rounds, r)
		}
	}
	for name, of := range map[string]func(result) float64{"mb_per_s": func(r result) float64 { return r.MBPerSec }, "p50_ms": func(r result) float64 { return r.P50 },
		"p99_ms": func(r result) float64 { return r.P99 }, "p999_ms": func(r result) float64 { return r.P999 }, "cpu_s_per_gb": func(r result) float64 { return r.CPUPerGB }} {
		var ratios []float64
		for i, a := range c.Brokers[0].Rounds {
			if b := of(c.Brokers[1].Rounds[i]); b > 0 {
				ratios = append(ratios, of(a)/b)
			}
		}
		if len(ratios) > 0 {
			c.Ratios[name] = spreadOf(ratios)
		}
	}
	return hand(o, c, c.Brokers)
}

// measureUntil returns early at a signal, so that the topic of the round is still removed.
func measureUntil(ends <-chan os.Signal, m mode, o options) (result, error) {
	type outcome struct {
		r   result
		err error
	}
	done := make(chan outcome, 1)
	go func() { r, err := measure(m, o); done <- outcome{r, err} }()
	select {
	case x := <-done:
		return x.r, x.err
	case s := <-ends:
		signal.Reset() // a second signal ends the process
		return result{}, fmt.Errorf("interrupted by signal: %v", s)
	}
}

// hand prints the result as JSON and writes the HTML report.
func hand(o options, v any, brokers []named) error {
	if o.html != "" {
		if err := writeReport(o.html, v, brokers); err != nil {
			return fmt.Errorf("--html: %w", err)
		}
	}
	return json.NewEncoder(os.Stdout).Encode(v)
}
