package kafkatools

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
)

const serialization = "org.apache.kafka.common.serialization."

// integerSizes maps each deserializer to the width of its integer in bytes, or to 0 if it prints the bytes as they are.
var integerSizes = map[string]int{serialization + "StringDeserializer": 0, serialization + "ShortDeserializer": 2,
	serialization + "IntegerDeserializer": 4, serialization + "LongDeserializer": 8}

var formatterDefaults = properties{"print.timestamp": "", "print.partition": "", "print.offset": "", "print.epoch": "",
	"print.headers": "", "print.key": "", "print.value": "true", "key.separator": "\t", "line.separator": "\n",
	"headers.separator": ",", "null.literal": "null", "key.deserializer": "", "value.deserializer": "",
	"headers.deserializer": ""}

// formatter prints records as Kafka's DefaultMessageFormatter does.
type formatter struct {
	p                              properties
	keySize, valueSize, headerSize int
}

func newFormatter(r *run) formatter {
	if r.has("formatter") {
		choose(r.arguments, "--formatter", r.text("formatter"), map[string]bool{
			"kafka.tools.DefaultMessageFormatter": true, "org.apache.kafka.tools.consumer.DefaultMessageFormatter": true})
	}
	p := r.withDefaults("formatter-property", formatterDefaults)
	size := func(part string) int {
		class := cmp.Or(r.text(part+"-deserializer"), p[part+".deserializer"], serialization+"StringDeserializer")
		return choose(r.arguments, part+".deserializer", class, integerSizes)
	}
	return formatter{p, size("key"), size("value"), size("headers")}
}

func (f formatter) format(x *kgo.Record) (line string, err error) {
	decode := func(b []byte, size int) string {
		switch {
		case b == nil:
			return f.p["null.literal"]
		case size == 0:
			return string(b)
		case size != len(b):
			err = fmt.Errorf("%s-%d offset %d: the deserializer expects %d bytes, not %d", x.Topic, x.Partition, x.Offset, size, len(b))
			return ""
		}
		n := int64(int8(b[0]))
		for _, digit := range b[1:] {
			n = n<<8 | int64(digit)
		}
		return strconv.FormatInt(n, 10)
	}
	var fields []string
	number := func(property, label string, n int64) {
		if f.p.on(property) {
			fields = append(fields, label+strconv.FormatInt(n, 10))
		}
	}
	clock := "CreateTime:"
	if x.Attrs.TimestampType() > 0 {
		clock = "LogAppendTime:"
	}
	number("print.timestamp", clock, x.Timestamp.UnixMilli())
	number("print.partition", "Partition:", int64(x.Partition))
	number("print.offset", "Offset:", x.Offset)
	number("print.epoch", "Epoch:", int64(x.LeaderEpoch))
	if f.p.on("print.headers") {
		var headers []string
		for _, h := range x.Headers {
			headers = append(headers, h.Key+":"+decode(h.Value, f.headerSize))
		}
		fields = append(fields, cmp.Or(strings.Join(headers, f.p["headers.separator"]), "NO_HEADERS"))
	}
	if f.p.on("print.key") {
		fields = append(fields, decode(x.Key, f.keySize))
	}
	if f.p.on("print.value") {
		fields = append(fields, decode(x.Value, f.valueSize))
	}
	if len(fields) == 0 || err != nil {
		return "", err
	}
	return strings.Join(fields, f.p["key.separator"]) + f.p["line.separator"], nil
}
