package iceberg

import (
	"encoding/binary"
	"encoding/hex"
	"errors"
	"math"
	"strconv"
)

var listSchema = avroRecord("manifest_file",
	required(500, "manifest_path", avroString),
	required(501, "manifest_length", avroLong),
	required(502, "partition_spec_id", avroInt),
	required(517, "content", avroInt),
	required(515, "sequence_number", avroLong),
	required(516, "min_sequence_number", avroLong),
	required(503, "added_snapshot_id", avroLong),
	required(504, "added_files_count", avroInt),
	required(505, "existing_files_count", avroInt),
	required(506, "deleted_files_count", avroInt),
	required(512, "added_rows_count", avroLong),
	required(513, "existing_rows_count", avroLong),
	required(514, "deleted_rows_count", avroLong),
	optional(507, "partitions", `{"type":"array","element-id":508,"items":`+avroRecord("r508",
		required(509, "contains_null", avroBoolean),
		optional(518, "contains_nan", avroBoolean),
		optional(510, "lower_bound", avroBytes),
		optional(511, "upper_bound", avroBytes))+`}`))

// hintsKey is the key of the manifests' hints in the header of a manifest list, where other readers ignore them.
const hintsKey = "chronik.hints"

// manifest is a row of a manifest list.
type manifest struct {
	name                  string
	length                int64
	spec                  int
	snapshot              int64 // that wrote it
	sequence, minSequence int64
	files, rows           [3]int64 // by status
	days                  span     // of all entries, under daySpec
	hints
}

// hints summarize the live files of a manifest, so that merging and retention can skip it without reading it.
type hints struct {
	head   bool
	weight int64 // the sum of DataFile.weight
	oldest int64 // the lowest DataFile.newest
	// mergeLimit is a PlanMerge limit at or above which a sealed manifest contains files to merge, or 0 if it contains none.
	mergeLimit int64
}

func (m manifest) live() int64 { return m.files[added] + m.files[existing] }

// fresh reports whether the manifest lists only the few files of an append, which are yet to be folded into the head.
// Release 0.4.0 allows one head for each spec, and treats a fresh manifest as sealed.
func (m manifest) fresh() bool {
	return !m.head && m.files[existing]+m.files[deleted] == 0 && m.files[added] <= maxHead
}

func (m manifest) sealed() bool { return !m.head && !m.fresh() }

// summarize returns the row of a manifest that the snapshot writes, without its name and length.
func summarize(s *snapshot, spec int, head bool, entries []entry) manifest {
	m := manifest{spec: spec, snapshot: s.ID, sequence: s.Sequence, minSequence: s.Sequence,
		days: span{math.MaxInt32, math.MinInt32}, hints: hints{head: head, oldest: noBound}}
	for _, e := range entries {
		m.files[e.status]++
		m.rows[e.status] += e.Rows
		days := e.days()
		m.days = span{min(m.days.first, days.first), max(m.days.last, days.last)}
		if e.status != deleted {
			m.minSequence = min(m.minSequence, e.sequence)
			m.weight += e.weight()
			m.oldest = min(m.oldest, e.newest())
		}
	}
	if m.sealed() {
		m.mergeLimit = mergeLimit(entries)
	}
	return m
}

func encodeList(location string, s *snapshot, manifests []manifest) []byte {
	var e, extra encoder
	for _, m := range manifests {
		e.string(joinPath(location, m.name))
		e.long(m.length, int64(m.spec), 0, m.sequence, m.minSequence, m.snapshot)
		e.long(m.files[added], m.files[existing], m.files[deleted], m.rows[added], m.rows[existing], m.rows[deleted])
		e.present(int64(len(specs[m.spec].Fields)))
		if m.spec == daySpec {
			e.long(0, 1, 0) // no nulls and no NaNs; false is encoded as 0 is
			for _, day := range []int64{m.days.first, m.days.last} {
				e.long(1)
				e.bytes(binary.LittleEndian.AppendUint32(nil, uint32(day)))
			}
			e.long(0)
		}
		head := int64(0)
		if m.head {
			head = 1
		}
		extra.long(head, m.weight, m.oldest, m.mergeLimit)
	}
	parent := "null"
	if s.Parent != 0 {
		parent = strconv.FormatInt(s.Parent, 10)
	}
	return container(listSchema, []string{
		"snapshot-id", strconv.FormatInt(s.ID, 10),
		"parent-snapshot-id", parent,
		"sequence-number", strconv.FormatInt(s.Sequence, 10),
		"format-version", "2",
		// Hex, because some readers decode all header values as UTF-8.
		hintsKey, hex.EncodeToString(extra),
	}, len(manifests), e)
}

func decodeList(data []byte) ([]manifest, error) {
	var manifests []manifest
	text, err := readContainer(data, listSchema, hintsKey, func(d *decoder) { manifests = append(manifests, d.manifest()) })
	if err != nil {
		return nil, err
	}
	extra, err := hex.AppendDecode(nil, text)
	d := decoder{data: extra}
	for i := range manifests {
		manifests[i].hints = hints{head: d.long() == 1, weight: d.natural(), oldest: d.long(), mergeLimit: d.natural()}
	}
	d.check(len(d.data) == 0, "hints of unknown manifests")
	return manifests, errors.Join(err, d.err)
}

func (d *decoder) manifest() manifest {
	m := manifest{name: d.name(manifestExt), length: d.natural(), spec: int(d.natural())}
	d.check(m.spec == emptySpec || m.spec == daySpec, "unknown partition spec")
	d.expect(0)
	m.sequence = d.natural()
	m.minSequence = d.natural()
	m.snapshot = d.long()
	for _, counts := range []*[3]int64{&m.files, &m.rows} {
		for _, s := range []status{added, existing, deleted} {
			counts[s] = d.natural()
		}
	}
	if m.spec == daySpec {
		d.expect(1, 1, 0, 1, 0)
		m.days = span{d.day(), d.day()}
	} else {
		d.expect(1)
	}
	d.expect(0)
	return m
}

func (d *decoder) day() int64 {
	d.expect(1)
	b := d.bytes()
	d.check(len(b) == 4, "invalid day")
	if d.err != nil {
		return 0
	}
	return int64(int32(binary.LittleEndian.Uint32(b)))
}
