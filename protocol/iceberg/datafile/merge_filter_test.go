package datafile

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"chronik/actors/actortest/suite"
	"chronik/protocol/batch"
	"chronik/protocol/iceberg/datafile/datafiletest"
	"chronik/protocol/kafka"
)

func TestFilterRandomTables(t *testing.T) {
	for seed := range uint64(15) {
		h, r := randomHistory(t, seed, 25), rand.New(rand.NewPCG(seed, 2))
		for i, f := range h.files {
			var want []object
			rows := h.rows[i]
			filtered, err := Filter(h.schemas[3], f.Data, func(*Row) bool {
				keep := r.IntN(2) == 0 || len(rows)+len(want) == 1
				if keep {
					want = append(want, rows[0])
				}
				rows = rows[1:]
				return keep
			}, noPause)
			if err != nil {
				t.Fatal(err)
			}
			checkFile(t, h.schemas[3], filtered, want)
		}
	}
}

// twoGroups returns a file with incompressible values, whose keys are the offsets.
func twoGroups(t *testing.T, rows int) File {
	w, random := NewWriter(BaseSchema(), nil, 1<<30), rand.NewChaCha8([32]byte{})
	for i := range rows {
		value := make([]byte, 100)
		_, _ = random.Read(value)
		value[0] = 0xff // no schema id
		if err := w.Add(7, &batch.Record{Offset: kafka.Offset(i), Key: fmt.Append(nil, i), Value: value}); err != nil {
			t.Fatal(err)
		}
		if i+1 == rows/2 {
			w.file.endGroup()
		}
	}
	return closeFile(t, w)
}

func TestScanReadsOnlyItsColumns(t *testing.T) {
	const rows = 40_000
	f := twoGroups(t, rows)
	read, next := int64(0), 0
	src := Source{f.Stats.Size, func(offset, size int64) ([]byte, error) {
		read += size
		return f.Data[offset:][:size], nil
	}}
	err := Scan(BaseSchema(), src, Keys, func(r *Row) {
		if string(r.Key) != fmt.Sprint(next) || r.KeyBytes != nil {
			t.Fatalf("row %d: %+v", next, r)
		}
		next++
	}, noPause)
	footer := f.Stats.Size - int64(footerChecksumAt(f.Data))
	if err != nil || next != rows || read > footer+f.Stats.Columns[colKey].Size+f.Stats.Columns[colKeyBytes].Size {
		t.Fatalf("read %d rows and %d bytes: %v", next, read, err)
	}
}

func TestSalvageKeepsIntactRowGroups(t *testing.T) {
	suite.Require(t, suite.Integration)
	f, all := twoGroups(t, 4), func(*Row) bool { return true }
	for i := range f.Data {
		flipped := bytes.Clone(f.Data)
		flipped[i] ^= 1 << (i % 8)
		if _, err := Filter(BaseSchema(), flipped, all, noPause); !errors.Is(err, ErrCorrupt) {
			t.Fatalf("byte %d: %v", i, err)
		}
		saved, err := Salvage(BaseSchema(), flipped, all, noPause)
		if (err != nil && !errors.Is(err, ErrCorrupt)) || (i < footerChecksumAt(f.Data) && saved.Stats.Rows < 2) {
			t.Fatalf("byte %d leaves %d rows: %v", i, saved.Stats.Rows, err)
		}
		if err != nil || i%5 != 0 {
			continue
		}
		for r, err := range datafiletest.Read(saved.Data) {
			if err != nil || r.Partition != 7 || string(r.Key) != fmt.Sprint(r.Offset) || len(r.Value) != 100 {
				t.Fatalf("byte %d gives %+v: %v", i, r, err)
			}
		}
	}
}

func TestDigestKey(t *testing.T) {
	for pair, same := range map[[2]string]bool{
		{`ada`, `"ada"`}: true,
		{`{"a":1,"b":"é"}`, `{ "b": "\u00e9", "a": 1 }`}:       true,
		{`{"id":9007199254740993}`, `{"id":9007199254740992}`}: false,
		{`{"id":1}`, `{"id":1,"b":2}`}:                         false,
		{`{"id":7}`, "{\"id\": 7}\n"}:                          true,
		{`["eu",7]`, `["eu", 7]`}:                              true,
		{"{  }", "{\t }"}:                                      false,
		{`{"b": 1}`, `"{\"b\": 1}"`}:                           true,
		{`ada`, `"\"ada\""`}:                                   false,
		{`ada`, `Ada`}:                                         false,
		{"\"\xfe\"", "\"\xff\""}:                               false,
	} {
		if (DigestKey([]byte(pair[0])) == DigestKey([]byte(pair[1]))) != same {
			t.Errorf("%q", pair)
		}
	}
	if got := fmt.Sprintf("%x", DigestKey([]byte("abc"))); got != "ba7816bf8f01cfea414140de5dae2223" {
		t.Errorf("released clients send another digest than %s", got)
	}
}

func TestDigestsOutlastACopy(t *testing.T) {
	for seed := range uint64(15) {
		h := randomHistory(t, seed, 25)
		data := h.files[0].Data
		var digests [3][]uint32 // the first copy may widen types
		for i := range digests {
			f, err := Filter(h.schemas[3], data, func(r *Row) bool {
				digests[i] = append(digests[i], r.Digest())
				return len(digests[i]) > 1
			}, noPause)
			if err != nil {
				t.Fatal(err)
			}
			data = f.Data
		}
		if !slices.Equal(digests[0][1:], digests[1]) || !slices.Equal(digests[1][1:], digests[2]) {
			t.Fatalf("seed %d: %v", seed, digests)
		}
	}
}
