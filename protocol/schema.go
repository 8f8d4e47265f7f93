package protocol

//go:generate go run ./gen -jar ../testdata/java/target/dependency/kafka-clients-4.4.0.jar -out check_table.go

// versionRange is the range of API versions from <= v < end. The zero value is empty.
type versionRange struct{ from, end int16 }

// latest is the end of a range without an upper bound.
const latest = 32767

func (r versionRange) has(v int16) bool { return v >= r.from && v < r.end }

// kind is the wire type of a field or of an array's element.
type kind uint8

const (
	kindInt8 kind = iota // also bool
	kindInt16
	kindInt32
	kindInt64 // also float64
	kindUUID
	kindString
	kindBytes // also records
	kindStruct
)

// fixed returns the size of a kind on the wire in bytes, or 0 if it varies.
func (k kind) fixed() int { return [...]int{1, 2, 4, 8, 16, 0, 0, 0}[k] }

// schemaField is a field of a request in Kafka's schemas.
type schemaField struct {
	name     string
	in       versionRange
	nullable versionRange
	tagged   versionRange
	tag      uint32
	array    bool
	kind     kind
	fields   []schemaField // of a struct, or of an array's elements
}

// requestSchema is one API's request.
type requestSchema struct {
	key      int16
	name     string
	valid    versionRange
	flexible versionRange
	fields   []schemaField
}
