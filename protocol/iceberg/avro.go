package iceberg

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"strings"
)

const (
	avroMagic = "Obj\x01"
	// Files have one block and are never split, so the sync marker need not be random.
	avroSync = "chronik-iceberg\x00"
)

// encoder appends Avro's binary encoding.
type encoder []byte

// long writes Avro longs, and also ints, counts and union indexes. Package binary uses the same zigzag varints as Avro.
func (e *encoder) long(values ...int64) {
	for _, v := range values {
		*e = binary.AppendVarint(*e, v)
	}
}

func (e *encoder) bytes(b []byte) {
	e.long(int64(len(b)))
	*e = append(*e, b...)
}

func (e *encoder) string(s string) {
	e.long(int64(len(s)))
	*e = append(*e, s...)
}

// present writes v as the non-null branch of the union ["null", "long"].
func (e *encoder) present(v int64) { e.long(1, v) }

// container returns an uncompressed Avro object container file. header holds alternating keys and values.
func container(schema string, header []string, count int, records []byte) []byte {
	e := encoder(avroMagic)
	e.long(int64(2 + len(header)/2))
	for _, s := range append([]string{"avro.schema", schema, "avro.codec", "null"}, header...) {
		e.string(s)
	}
	e.long(0)
	e = append(e, avroSync...)
	if count > 0 {
		e.long(int64(count))
		e.bytes(records)
		e = append(e, avroSync...)
	}
	return e
}

// decoder reads what encoder wrote. After an error it returns zeros.
type decoder struct {
	data []byte
	err  error
}

func (d *decoder) check(ok bool, problem string) {
	if !ok && d.err == nil {
		d.err = errors.New(problem)
		d.data = nil
	}
}

func (d *decoder) long() int64 {
	v, n := binary.Varint(d.data)
	d.check(n > 0, "truncated or invalid number")
	d.data = d.data[max(n, 0):]
	return v
}

func (d *decoder) natural() int64 {
	v := d.long()
	d.check(v >= 0, "negative number")
	return v
}

// expect reads values that the encoder never varies.
func (d *decoder) expect(values ...int64) {
	for _, v := range values {
		d.check(d.long() == v, "unexpected value")
	}
}

func (d *decoder) present() int64 {
	d.expect(1)
	return d.long()
}

// count reads a number of items, each of which takes at least size of the remaining bytes.
func (d *decoder) count(size int) int {
	n := d.natural()
	d.check(n <= int64(len(d.data)/size), "length exceeds the file")
	if d.err != nil {
		return 0
	}
	return int(n)
}

// bytes reads a length-prefixed value. The result aliases the file's data.
func (d *decoder) bytes() []byte {
	n := d.count(1)
	b := d.data[:n:n]
	d.data = d.data[n:]
	return b
}

func (d *decoder) literal(s string) {
	rest, ok := bytes.CutPrefix(d.data, []byte(s))
	d.data = rest
	d.check(ok, "missing Avro marker")
}

// name reads a path, and returns its base name.
func (d *decoder) name(ext string) string {
	path := d.bytes()
	name := string(path[bytes.LastIndexByte(path, '/')+1:])
	d.check(hasExt(name, ext), "invalid file name")
	return name
}

// readContainer calls record for each record of a file that container wrote, and returns one value of the header.
func readContainer(data []byte, schema, key string, record func(*decoder)) (value []byte, err error) {
	d := &decoder{data: data}
	d.literal(avroMagic)
	sameSchema := false
	for range d.count(2) {
		k, v := d.bytes(), d.bytes()
		switch string(k) {
		case "avro.schema":
			sameSchema = string(v) == schema
		case key:
			value = v
		}
	}
	d.expect(0)
	d.literal(avroSync)
	d.check(sameSchema, "unexpected Avro schema")
	if len(d.data) > 0 {
		count := d.count(1)
		d.check(d.count(1) == len(d.data)-len(avroSync), "wrong block size")
		for i := 0; i < count && d.err == nil; i++ {
			record(d)
		}
		d.literal(avroSync)
		d.check(len(d.data) == 0, "trailing bytes")
	}
	return value, d.err
}

// The functions below build Avro schemas with Iceberg's field ids.

func avroRecord(name string, fields ...string) string {
	return fmt.Sprintf(`{"type":"record","name":%q,"fields":[%s]}`, name, strings.Join(fields, ","))
}

func required(id int, name, typ string) string {
	return fmt.Sprintf(`{"name":%q,"type":%s,"field-id":%d}`, name, typ, id)
}

func optional(id int, name, typ string) string {
	return fmt.Sprintf(`{"name":%q,"type":["null",%s],"default":null,"field-id":%d}`, name, typ, id)
}

// columnMap is a map from column ids. The id of its value follows that of its key.
func columnMap(id int, name string, keyID int, value string) string {
	pair := avroRecord(fmt.Sprintf("k%d_v%d", keyID, keyID+1), required(keyID, "key", avroInt), required(keyID+1, "value", value))
	return optional(id, name, `{"type":"array","logicalType":"map","items":`+pair+`}`)
}

const (
	avroBoolean = `"boolean"`
	avroInt     = `"int"`
	avroLong    = `"long"`
	avroString  = `"string"`
	avroBytes   = `"bytes"`
	avroDate    = `{"type":"int","logicalType":"date"}`
)
