package verify

import (
	"path"

	"chronik/protocol/batch"
	"chronik/wal/segment"
)

// txnCheck compares the .txn files of a group with its batches.
type txnCheck struct {
	from    int64 // abort markers from here on have rows
	open    segment.OpenTxns
	markers map[int64]int64 // offset of each producer's newest marker
	unknown bool            // a batch could not be read, so that open transactions are not known
	want    []wantedTxn     // expected rows of the current segment
}

// wantedTxn is an expected row.
type wantedTxn struct {
	segment.AbortedTxn
	before int64 // offset of the same producer's previous marker, or -1
}

// batch processes a batch.
func (t *txnCheck) batch(h *batch.Header, data []byte) {
	a, aborted := t.open.Take(h, data)
	if !h.Transactional() || !h.Control() {
		return
	}
	before, ok := t.markers[int64(h.ProducerID)]
	if !ok {
		before = -1
	}
	if t.markers == nil {
		t.markers = map[int64]int64{}
	}
	t.markers[int64(h.ProducerID)] = int64(h.BaseOffset)
	if aborted && a.Last >= t.from {
		t.want = append(t.want, wantedTxn{a, before})
	}
}

// txns checks the .txn file of the current segment, which must have one row for each abort marker. Rows may
// be older than a compaction that removed the first records of transactions. So a transaction may begin
// earlier than its first record, but not before the producer's previous marker, and the last stable offset
// may be lower.
func (k *segmentCheck) txns() {
	t := &k.c.txns
	want := t.want
	t.want = nil
	dir := path.Dir(k.logName)
	name, manifest := path.Join(dir, k.seg.TxnFile()), path.Join(dir, segment.ManifestName)
	if !t.unknown && int64(len(want)) != k.seg.Aborted {
		k.problem(manifest, -1, "the manifest says segment %d has %d abort markers, but its batches have %d",
			k.seg.Base, k.seg.Aborted, len(want))
		return
	}
	if k.seg.Aborted == 0 {
		return
	}
	i := int64(0)
	stable := int64(-1)
	err := k.reader.CheckTxns(k.c.r.Group, &k.seg, func(a *segment.AbortedTxn) {
		stable = a.Stable
		if i++; t.unknown {
			return
		}
		w := &want[i-1]
		switch {
		case a.Producer != w.Producer || a.Last != w.Last:
			k.problem(name, (i-1)*segment.TxnSize, "the index lists an abort marker of producer %d at offset %d, but the "+
				"batches have one of producer %d at %d", a.Producer, a.Last, w.Producer, w.Last)
		case a.First > w.First || a.First <= w.before:
			k.problem(name, (i-1)*segment.TxnSize, "the index says the transaction aborted at offset %d starts at %d, but "+
				"it starts at %d", a.Last, a.First, w.First)
		case a.Stable > w.Stable:
			k.problem(name, (i-1)*segment.TxnSize, "the index says the last stable offset after the marker at %d is %d, but "+
				"it is %d", a.Last, a.Stable, w.Stable)
		}
	})
	k.meter.add(k.seg.Aborted * segment.TxnSize)
	if err := k.failed(err); err != nil {
		k.problem(name, -1, "%v", err)
	}
	if err == nil && stable < k.seg.Stable {
		k.problem(manifest, -1, "the manifest says the last stable offset after the last abort marker of segment %d "+
			"is %d, but the index says %d", k.seg.Base, k.seg.Stable, stable)
	}
}
