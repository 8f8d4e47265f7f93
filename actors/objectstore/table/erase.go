package table

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/extension"
	"chronik/protocol/iceberg"
	"chronik/protocol/iceberg/datafile"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

// maxRewrites bounds the new files of one commit, whose statistics are in memory.
const maxRewrites = 64

// maxKeyForms bounds an erasure's keys together with their encodings.
const maxKeyForms = 2 * admincall.MaxEraseKeys

// catchUp tracks an erasure's wait for the table to read the records that the topic had when the erasure began.
type catchUp struct {
	logs     []cluster.LogBounds
	unread   int64
	gainedAt time.Duration
}

// keyForm is one encoding of a key to erase: either as the request gives it, or its raw bytes as learned from a matching
// row.
type keyForm struct {
	digest  datafile.KeyDigest
	learned bool
}

// undecodedKeys describes the rows of a file whose keys no schema has decoded.
type undecodedKeys struct {
	keys    int // len(task.keys) when the file was counted
	matches int64
}

func hasDecodedKey(row *datafile.Row) bool { return row.Key != nil && row.KeyBytes != nil }

// erasure is one turn of `table erase`. It ends with a commit if it has rewritten files.
type erasure struct {
	*round
	task *task

	change   iceberg.Overwrite
	rewrites cluster.TableRewrites // as of the next version
	removed  int64
	erased   *runBuilder
	unsaved  []run // erased rows that no sidecar lists yet

	undecodedFiles int  // files with undecoded matches that the turn has yet to rewrite
	spared         bool // a new file still has decoded matches
}

func (t *task) readKeys() error {
	count := len(t.Digests) / datafile.KeyDigestSize
	if len(t.Digests)%datafile.KeyDigestSize != 0 || count > admincall.MaxEraseKeys || t.BeforeMs < 0 || (count > 0) == (t.BeforeMs > 0) {
		return extension.Errorf(kerror.InvalidRequest, "an erasure needs either 1 to %d keys, or a time after 1970", admincall.MaxEraseKeys)
	}
	t.keys = make(map[keyForm]bool, count)
	t.undecoded = map[string]undecodedKeys{}
	for digest := range slices.Chunk(t.Digests, datafile.KeyDigestSize) {
		t.keys[keyForm{digest: datafile.KeyDigest(digest)}] = false
	}
	return nil
}

// matches reports whether a row is to be erased. It also adds the raw bytes of a matching key to t.keys, since rows that
// were written while the key's schema was unknown or denied contain only the raw bytes.
func (t *task) matches(row *datafile.Row) (match bool) {
	if t.BeforeMs > 0 {
		return row.Time != datafile.NoTime && row.Time < t.BeforeMs
	}
	var raw keyForm // of the last column that is set
	for i, key := range [...][]byte{row.Key, row.KeyBytes} {
		if key == nil {
			continue
		}
		form := keyForm{digest: t.Digest(key)}
		isText := i == 0
		sameForm := !hasDecodedKey(row) || isText == t.TextKeys // one key's bytes can equal another's text
		if _, named := t.keys[form]; named && sameForm {
			t.keys[form], match = true, true
		}
		raw = form
	}
	learned := keyForm{digest: raw.digest, learned: true}
	if match && !t.keys[raw] && len(t.keys) <= maxKeyForms {
		t.keys[learned] = true
	}
	return match || t.keys[learned]
}

// needsRecount reports whether a file has undecoded keys, and was counted before the last key was added.
func (t *task) needsRecount(name string) bool {
	counted, found := t.undecoded[name]
	return found && counted.keys < len(t.keys)
}

func (t *task) noteUnmatched() {
	for i := range len(t.Digests) / datafile.KeyDigestSize {
		if t.keys[keyForm{digest: datafile.KeyDigest(t.Digests[i*datafile.KeyDigestSize:])}] {
			continue
		}
		t.status.Unmatched++
		if len(t.status.UnmatchedKeys) < maxExamples {
			t.status.UnmatchedKeys = append(t.status.UnmatchedKeys, i)
		}
	}
}

func (e *erasure) erase() {
	if err := e.image().CheckTableDeletable(e.state); err != nil {
		e.task.fail(err)
		e.fill()
		return
	}
	switch c := &e.task.catchUp; {
	case e.task.cutoff > 0:
		e.search()
	case e.topic != nil && (c.logs == nil || e.task.status.Unread < 0):
		(&drain{host: e.host, topics: []*cluster.Topic{e.topic}}).readBounds(func(all []message.TopicLogs) {
			if c.logs == nil {
				c.gainedAt = e.now()
			}
			c.logs = all[0].Logs
			e.awaitRecords()
		})
	default:
		e.awaitRecords()
	}
}

// awaitRecords lets the table catch up before the search, since unread records would bring the key back. It waits only while
// the backlog shrinks, and reports the remainder in the task's status.
func (e *erasure) awaitRecords() {
	t, c := e.task, &e.task.catchUp
	unread, unknown := e.state.Unread(c.logs)
	if unread < c.unread && unknown == 0 {
		c.gainedAt = e.now()
	}
	c.unread, t.status.Unread = unread, unread
	if unknown > 0 {
		t.status.Unread = -1
	}
	if t.status.Unread == 0 || !e.config.Enabled || e.now()-c.gainedAt > stalledAfter {
		t.cutoff = e.state.Version
		e.search()
		return
	}
	t.status.Progress = "waiting for the table to catch up with its topic"
	e.tracked.appendAt = 0
	e.yield(firstRetry)
}

// search counts the matches in all files before any is rewritten, since each may have another encoding of a key.
func (e *erasure) search() {
	t := e.task
	e.change = iceberg.Overwrite{Drop: map[string]bool{}, Sidecars: e.state.Progress.Rewrites.Erased}
	e.rewrites = e.state.Progress.Rewrites
	e.erased = newRunBuilder(e.noteErased)
	e.erased.gaps, e.erased.keys = t.BeforeMs > 0, t.BeforeMs == 0
	var files []dataFile
	e.try(func() (err error) {
		files, err = dataFiles(e.table)
		return err
	}, func() {
		for name := range t.undecoded {
			if t.needsRecount(name) {
				delete(t.checked, name)
				delete(t.undecoded, name)
			}
		}
		known := len(t.checked)
		left := slices.DeleteFunc(slices.Clone(files), func(f dataFile) bool {
			_, checked := t.checked[f.name]
			return checked || !t.covers(f)
		})
		e.eachFile(left, e.check, func(err error) {
			if len(t.checked) > known {
				e.noteProgress()
			}
			rows := t.tally(files)
			t.status.SeveralKeySchemas = t.schemas.several
			if err == nil && slices.ContainsFunc(files, func(f dataFile) bool { return t.needsRecount(f.name) }) {
				err = errTurnOver
			}
			switch {
			case len(t.keys) > maxKeyForms && len(t.undecoded) > 0:
				t.fail(errors.New("the keys have too many encodings; erase fewer keys at a time"))
				e.endTurn(nil)
			case err != nil:
				e.endTurn(err)
			case t.DryRun:
				t.status.Rows = rows
				t.noteUnmatched()
				e.succeed(t)
				e.endTurn(nil)
			default:
				e.replaceAll(files)
			}
		})
	})
}

// replaceAll rewrites the files with matches, first those with undecoded keys. Only decoded rows map a key's text to its
// bytes, so they are erased last: a restarted erasure needs them to find the undecoded rows.
func (e *erasure) replaceAll(files []dataFile) {
	t := e.task
	var undecoded, others []dataFile
	for _, f := range files {
		switch {
		case t.checked[f.name] <= 0:
		case t.undecoded[f.name].matches > 0:
			undecoded = append(undecoded, f)
		default:
			others = append(others, f)
		}
	}
	e.undecodedFiles = len(undecoded)
	e.eachFile(slices.Concat(undecoded, others), e.eraseFrom, func(err error) {
		t.tally(files)
		if err != nil && e.removed == 0 {
			e.endTurn(err)
			return
		}
		e.overwrite(err == nil && !e.spared) // also without a match, since older snapshots may have expired rows
	})
}

func (e *erasure) noteErased(r run) {
	if e.task.BeforeMs > 0 {
		r.Diverged, r.Read = e.state.Progress.Diverged, markOf(e.state, kafka.PartitionIndex(r.Partition))
		r.Version = e.state.Version + 1
	}
	e.unsaved = append(e.unsaved, r)
}

// unlessLost runs work on a file. If the file is missing or corrupt, it marks it as lost and returns nil, so that the other
// files are still erased. The lost file is left to a repair.
func (e *erasure) unlessLost(f dataFile, work func() error) error {
	err := confirmLoss(work)
	if isLoss(err) {
		e.task.checked[f.name] = lostFile
		return nil
	}
	return err
}

func (e *erasure) check(f dataFile) error {
	return e.unlessLost(f, func() error {
		rows, err := e.count(f)
		if err == nil {
			e.task.checked[f.name] = rows
		}
		return err
	})
}

func (e *erasure) eraseFrom(f dataFile) error {
	if len(e.change.Add) == maxRewrites {
		return errTurnOver
	}
	e.undecodedFiles = max(e.undecodedFiles-1, 0)
	return e.unlessLost(f, func() error { return e.replace(f) })
}

// count returns the number of a file's rows that match.
func (e *erasure) count(f dataFile) (rows int64, err error) {
	columns := datafile.Positions
	switch before := e.task.BeforeMs; {
	case before == 0:
		columns = datafile.Keys
	case f.times.First >= before:
		return 0, nil
	case f.times != unbounded && f.times.Last < before:
		return f.rows, nil
	}
	counted, undecoded := undecodedKeys{keys: len(e.task.keys)}, false
	err = e.dir.scan(e.table.Schema(), f, columns, func(row *datafile.Row) {
		undecoded = undecoded || (row.Key == nil) != (row.KeyBytes == nil)
		e.task.schemas.add(row, e.task.TextKeys)
		if e.task.matches(row) {
			rows++
			if !hasDecodedKey(row) {
				counted.matches++
			}
		}
	})
	if undecoded {
		e.task.undecoded[f.name] = counted
	}
	return rows, err
}

// replace writes a file without the rows that match.
func (e *erasure) replace(f dataFile) (err error) {
	var rest datafile.File
	if e.task.BeforeMs > 0 && e.task.checked[f.name] == f.rows {
		err = e.dir.scan(e.table.Schema(), f, datafile.Positions, e.erased.add)
	} else {
		rest, err = e.filter(f)
	}
	if err == nil {
		err = e.store(rest, &e.change.Add)
	}
	if err != nil {
		return err
	}
	e.change.Drop[f.name] = true
	removed := f.rows - rest.Stats.Rows
	e.removed += removed
	if rest.Stats.Rows == 0 {
		return nil
	}
	t, name := e.task, e.change.Add[len(e.change.Add)-1].Name
	t.checked[name] = 0
	if e.undecodedFiles > 0 && t.checked[f.name] > removed {
		t.checked[name] = t.checked[f.name] - removed
		e.spared = true
	}
	if counted, found := t.undecoded[f.name]; found {
		t.undecoded[name] = undecodedKeys{keys: counted.keys}
	}
	return nil
}

func (e *erasure) filter(f dataFile) (datafile.File, error) {
	data, err := e.dir.load(f)
	if err != nil {
		return datafile.File{}, err
	}
	keep := func(row *datafile.Row) bool {
		if e.undecodedFiles > 0 && hasDecodedKey(row) {
			return true
		}
		match := e.task.matches(row)
		if match {
			e.erased.add(row)
		}
		return !match
	}
	pause := func(bytes int) error { return errors.Join(e.saveRuns(maxRuns), e.dir.pace(bytes)) }
	rest, err := datafile.Filter(e.table.Schema(), data, keep, pause)
	if err != nil {
		return rest, err
	}
	return rest, e.saveRuns(maxRuns)
}

// saveRuns writes the unsaved runs to a sidecar, unless there are fewer than least. It merges them with the last sidecar
// unless that file is full.
func (e *erasure) saveRuns(least int) error {
	if len(e.unsaved) < least {
		return nil
	}
	names, runs := e.change.Sidecars, e.unsaved
	if last := len(names) - 1; last >= 0 {
		data, err := e.table.ReadSidecar(names[last])
		if earlier := decodeRuns(data); err == nil && len(earlier) < maxRuns {
			names, runs = names[:last], append(earlier, runs...)
		}
	}
	name, err := e.table.WriteSidecar(e.dir.signature(), encodeRuns(runs), e.names)
	if err == nil {
		widenErased(&e.rewrites, e.unsaved)
		e.change.Sidecars, e.unsaved = append(slices.Clip(names), name), nil
	}
	return err
}

// overwrite commits the turn's files. last is true if no other file has rows to erase.
func (e *erasure) overwrite(last bool) {
	t, progress := e.task, e.state.Progress
	e.erased.flush()
	e.try(func() error { return e.saveRuns(1) }, func() {
		progress.Rewrites = e.rewrites
		w := &progress.Rewrites
		if w.Task != t.Task {
			w.Task, w.Removed = t.Task, 0
		}
		w.Erased = e.change.Sidecars
		w.ErasedSince = w.Postponed != nil
		w.Removed += e.removed
		e.commit(iceberg.Change{Overwrite: &e.change}, progress, func() {
			t.status.Rows = w.Removed
			t.status.Progress += fmt.Sprintf("; rows erased: %d", w.Removed)
			if last {
				e.conclude()
			}
			e.endTurn(nil)
		})
	})
}

// conclude finishes the task. It reports a failure if matching rows may still appear: from a lost file, a stalled refill or
// unread records.
func (e *erasure) conclude() {
	switch t := e.task; {
	case t.status.Lost > 0:
		t.fail(fmt.Errorf("only the readable files were rewritten, but %s is missing or corrupt; run %s, and erase again",
			t.status.LostNames[0], repairRemedy(e.state)))
	case e.rewrites.Refill != nil:
		t.fail(errors.New("the table's rows were erased, but a stalled repair may bring back others that match; " +
			"see `cluster doctor`, and erase again once the repair has ended"))
	case t.status.Unread != 0 && e.config.Enabled:
		t.fail(errors.New("the table's rows were erased, but it cannot read the newest records yet; " +
			"see `cluster doctor` and `transaction list`, and erase again"))
	default:
		e.succeed(t)
	}
}
