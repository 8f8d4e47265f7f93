package registry

import (
	"math"
	"strconv"
	"strings"
	"time"

	"chronik/actors/cluster"
	"chronik/protocol/kafka"
	"chronik/protocol/must"
	"chronik/protocol/schemaapi"
)

const (
	// lossIDs is how many ids are skipped for each loss: more than the lost records can have used. A recovery
	// counts as 110 losses.
	lossIDs = 100_000
	// metadataLoss is how many losses one of the metadata counts as, since it can hide unclean elections.
	metadataLoss = 10
)

// skipEpoch is when the first skip of a context begins to count seconds.
var skipEpoch = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

// lossCount grows whenever committed records of the registry may have been lost. The epoch shows a loss in the log.
// The image shows one that may have taken the topic with it.
func lossCount(im *cluster.Image, epoch kafka.LeaderEpoch) int64 {
	return int64(epoch)/cluster.LossTerms + metadataLoss*im.Losses()
}

// lineageOf changes when the object store shows that another copy of the cluster has run, and may have given out ids.
// Nothing else reveals that the files of all nodes were put back.
func lineageOf(im *cluster.Image) string {
	f := im.Fence()
	if f.Era() == 0 && f.Copy == "" {
		return ""
	}
	return strconv.FormatUint(f.Era(), 10) + "/" + f.Copy
}

// highestIDs has the highest id of some rows, by context.
type highestIDs map[string]int32

func (h highestIDs) add(r *row) {
	if r == nil {
		return
	}
	k := r.key
	if k.kind == kindVersion {
		k = r.schemaKey()
	}
	if k.kind == kindSchema {
		h[k.name] = max(h[k.name], k.number)
	}
}

// nextID returns a context's next id, which may be out of range, and the second of the latest skip before it.
//
// A skip is proportional to the losses, so it also passes the ids after an earlier skip whose record is lost. Two
// restores of one point count the same losses, and only the time tells them apart: so it adds an id for each second
// since the previous skip. A context without a counter may have lost it.
func (x *execution) nextID(context string) (id, skippedAt int64) {
	var counter row
	if r := x.state.rows[key{kind: kindCounter, name: context}]; r != nil {
		counter = *r
	}
	second, lineage, _ := strings.Cut(counter.text, " ")
	skippedAt, _ = strconv.ParseInt(second, 10, 64) // 0 only lengthens a skip
	id = int64(counter.id) + 1 + max(x.losses-counter.losses, 0)*lossIDs
	if x.losses != counter.losses || x.lineage != lineage {
		id = max(id, int64(max(counter.id, x.state.loaded[context]))+1+lossIDs) // the newest counter may be lost
		now := x.now.Unix() - skipEpoch.Unix()
		id += max(min(now-skippedAt, (math.MaxInt32-id)/2), 0) // a wrong clock must not use up the ids
		skippedAt = max(now, 0)
	}
	for ; id <= math.MaxInt32; id++ { // rows can outlive their counter in a partial restore
		if k := (key{kindSchema, int32(id), context}); x.state.rows[k] == nil && x.state.uses[k] == nil {
			break
		}
	}
	return id, skippedAt
}

// useID makes sure that no id up to this one is given out from now on.
func (x *execution) useID(context string, id int32) {
	if next, skippedAt := x.nextID(context); int64(id) >= next {
		text := strings.TrimSpace(strconv.FormatInt(skippedAt, 10) + " " + x.lineage)
		x.put(&row{key: key{kind: kindCounter, name: context}, id: id, losses: x.losses, text: text})
	}
}

func (x *execution) newID(context string) (int32, error) {
	id, _ := x.nextID(context)
	if id > math.MaxInt32 {
		return 0, x.refuseFull("context "+contextName(context)+" has used its highest schema id",
			"register new schemas in another context")
	}
	x.useID(context, int32(id))
	return int32(id), nil
}

func getNextID(x *execution) (schemaapi.NextID, error) {
	id, _ := x.nextID(x.context)
	return schemaapi.NextID{ID: id}, nil
}

func raiseNextID(x *execution) (next schemaapi.NextID, err error) {
	if err := x.decode(&next); err != nil {
		return next, err
	}
	if next.ID < 1 || next.ID > math.MaxInt32 {
		return next, schemaapi.Errorf(schemaapi.BadRequest, "invalid id %d; use 1 to %d", next.ID, math.MaxInt32)
	}
	x.useID(x.context, int32(next.ID-1))
	x.detail = string(must.JSON(next))
	return getNextID(x)
}
