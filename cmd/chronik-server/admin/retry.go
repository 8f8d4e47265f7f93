package admin

import (
	"context"
	"time"
)

// Retry calls attempt, at least once, until it returns false or ctx ends. It returns the last attempt's error.
func Retry(ctx context.Context, interval time.Duration, attempt func() (again bool, err error)) error {
	for {
		again, err := attempt()
		if !again {
			return err
		}
		select {
		case <-ctx.Done():
			return err
		case <-time.After(interval):
		}
	}
}
