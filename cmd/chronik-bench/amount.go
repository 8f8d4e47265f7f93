package main

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/urfave/cli/v2"

	"chronik/cmd/internal/numflag"
)

// fixedAmountLimit is the time limit of a --bytes or --once run if --duration is not given.
const fixedAmountLimit = time.Hour

// parseAmount parses the flags that say how much a run produces or consumes.
func (o *options) parseAmount(c *cli.Context) error {
	o.bytes = c.Int64("bytes")
	o.once = c.Bool("once")
	o.only = numflag.Ints(c, "only-partition")
	switch {
	case c.IsSet("bytes") && o.bytes <= 0:
		return fmt.Errorf("--bytes %d: must be positive", o.bytes)
	case o.once && o.from != "start":
		return errors.New("--once: requires --from start")
	case !o.fixedAmount():
		return nil
	case c.IsSet("warm-up") && o.warmUp != 0:
		return fmt.Errorf("--warm-up %v: must be 0 with --bytes or --once, which measure the whole run", o.warmUp)
	}
	o.warmUp = 0
	if !c.IsSet("duration") {
		o.duration = fixedAmountLimit
	}
	return nil
}

// fixedAmount reports whether a run ends when its work is done. Its duration is then only a limit.
func (o options) fixedAmount() bool { return o.bytes > 0 || o.once }

// sendsPerConnection returns how many batches of a size each connection may send.
func (o options) sendsPerConnection(batchBytes int) int {
	if o.bytes == 0 {
		return math.MaxInt
	}
	return int((o.bytes-1)/int64(batchBytes*o.connections) + 1)
}

// selectPartitions returns the partitions that --only-partition names, or all.
func (o options) selectPartitions(all []target) ([]target, error) {
	if len(o.only) == 0 {
		return all, nil
	}
	for _, p := range o.only {
		if p < 0 || p >= len(all) {
			return nil, fmt.Errorf("--only-partition %d: %s has partitions 0 to %d", p, o.topic, len(all)-1)
		}
	}
	return slices.DeleteFunc(all, func(t target) bool { return !slices.Contains(o.only, int(t.partition)) }), nil
}
