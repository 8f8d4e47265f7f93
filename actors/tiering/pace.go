package tiering

import (
	"context"
	"io"
	"time"

	"golang.org/x/time/rate"

	"chronik/actors"
)

const (
	// Uploads run at baseRate, or as fast as it takes to finish what waits within catchUp. So a segment is spread
	// over seconds instead of competing with the log in one burst, and uploads still keep up with any load.
	baseRate = 64 << 20
	catchUp  = 30 * time.Second
	// piece is the most that is read between two pauses, in bytes.
	piece = 256 << 10
)

// pace limits the rate of all uploads of a node. Jobs share it.
type pace struct {
	node    *actors.Node
	limiter *rate.Limiter
}

func newPace(node *actors.Node) *pace {
	return &pace{node: node, limiter: rate.NewLimiter(baseRate, 4*piece)}
}

// uploadRate returns the bytes per second for a lag in bytes, under an operator's limit.
func uploadRate(lag, limit int64) int64 {
	return min(max(baseRate, lag/int64(catchUp/time.Second)), limit)
}

// passed records n bytes, and returns how long to pause.
func (p *pace) passed(n int) time.Duration {
	now := time.Unix(0, 0).Add(p.node.Env.Clock.Monotonic())
	limit := rate.Limit(uploadRate(p.node.Tiered.LagBytes.Load(), p.node.Config().Tiering.CopyRate))
	if limit != p.limiter.Limit() {
		p.limiter.SetLimitAt(now, limit)
	}
	return p.limiter.ReserveN(now, n).DelayFrom(now)
}

func (p *pace) reader(ctx context.Context, body io.Reader) io.Reader {
	return &pacedReader{ctx, p, body}
}

type pacedReader struct {
	ctx  context.Context
	pace *pace
	body io.Reader
}

// Read takes at most a second's worth, so that a higher limit soon has effect.
func (r *pacedReader) Read(p []byte) (int, error) {
	node := r.pace.node
	n, err := r.body.Read(p[:min(int64(len(p)), piece, node.Config().Tiering.CopyRate)])
	if err == nil {
		err = node.Env.Objects.Sleep(r.ctx, r.pace.passed(n))
	}
	return n, err
}
