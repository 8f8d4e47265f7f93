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
	// metadataLoss is the weight of a metadata loss in lossCount. It counts as several losses, since it can hide unclean
	// elections.
	metadataLoss = 10
)

// skipEpoch is the origin of the timestamps of id skips. A context's first skip counts the seconds since then; see nextID.
var skipEpoch = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

// lossCount returns a number that grows whenever committed registry records may have been lost. The leader epoch reveals
// losses within the log, and the metadata image reveals losses that may have included the whole topic.
func lossCount(im *cluster.Image, epoch kafka.LeaderEpoch) int64 {
	return int64(epoch)/cluster.LossTerms + metadataLoss*im.Losses()
}

// lineageOf returns a string that changes when the object store shows that another copy of the cluster has run, and may have
// assigned ids. Nothing else reveals that all nodes were rolled back to older files.
func lineageOf(im *cluster.Image) string {
	f := im.Fence()
	if f.Era() == 0 && f.Copy == "" {
		return ""
	}
	return strconv.FormatUint(f.Era(), 10) + "/" + f.Copy
}

// highestIDs maps each context to the highest schema id among the rows added.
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

// nextID returns a context's next schema id, which may be out of range, and the time of the latest skip in seconds since
// skipEpoch. After a possible data loss it skips ids, since the lost records may have assigned them.
//
// A skip is proportional to the number of losses, so it also clears the ids assigned after an earlier skip whose record was
// lost. Two restores of one restore point count the same losses and differ only in time, so a skip also adds one id for each
// second since the previous skip. Contexts without a counter skip too, since the counter may have been lost.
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
		if k := (key{kindSchema, int32(id), context}); x.state.find(k) == nil && x.state.uses[k] == nil {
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
