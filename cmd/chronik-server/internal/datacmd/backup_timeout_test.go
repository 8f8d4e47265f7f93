package datacmd

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"chronik/actors/objectstore"
)

// slowStore takes a minute for each listing.
type slowStore struct{ objectstore.Store }

func (slowStore) List(ctx context.Context, _, _ string) (objectstore.Page, error) {
	select {
	case <-ctx.Done():
	case <-time.After(time.Minute):
	}
	return objectstore.Page{}, ctx.Err()
}

func TestTimeoutBoundsEachStoreRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for timeout, want := range map[time.Duration]error{time.Second: context.DeadlineExceeded, 90 * time.Second: nil} {
			s := timedStore{slowStore{}, timeout}
			for range 3 {
				if _, err := s.List(t.Context(), "", ""); !errors.Is(err, want) {
					t.Errorf("timeout %v: %v", timeout, err)
				}
			}
		}
	})
}
