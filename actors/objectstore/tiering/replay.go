package tiering

import (
	"context"
	"maps"

	"chronik/actors/message"
	"chronik/actors/objectstore"
	"chronik/actors/objectstore/tiering/loss"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/wal/remote"
	"chronik/wal/segment"
)

const (
	// maxReplayed is how many producers a replay returns. Those that wrote last are the ones that may retry.
	maxReplayed = 10_000
	// maxInFlight is how many batches a producer may retry.
	maxInFlight = 5
)

// replay scans objects and returns the headers of each producer's last batches, for duplicate detection.
func replay(ctx context.Context, s objectstore.Store, objects []remote.Object) (*message.TierProducers, error) {
	out := &message.TierProducers{From: kafka.Offset(objects[0].Base), Batches: map[kafka.ProducerID][]batch.Header{}}
	for _, o := range objects {
		err := remote.Scan(o, (&verifiedObject{ctx: ctx, store: s, object: o}).download,
			func(b []byte, _ *segment.AbortedTxn) error {
				h, _ := batch.ParseHeader(b)
				remember(out, h)
				return nil
			})
		if loss.Is(err) { // the lost object may hold later batches of any producer
			out.From = kafka.Offset(o.Next)
			clear(out.Batches)
		} else if err != nil {
			return nil, err
		}
	}
	return out, nil
}

func remember(all *message.TierProducers, h batch.Header) {
	if h.ProducerID == kafka.NoProducer || h.BaseSequence < 0 {
		return
	}
	list := append(all.Batches[h.ProducerID], h)
	all.Batches[h.ProducerID] = list[max(0, len(list)-maxInFlight):]
	for len(all.Batches) > maxReplayed {
		all.From += (h.BaseOffset-all.From)/2 + 1
		maps.DeleteFunc(all.Batches, func(_ kafka.ProducerID, list []batch.Header) bool {
			return list[len(list)-1].BaseOffset < all.From
		})
	}
}
