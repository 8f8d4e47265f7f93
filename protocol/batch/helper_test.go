package batch

import "chronik/protocol/kafka"

func Recompress(b []byte, codec Codec, level int) ([]byte, *Error) {
	return recompress(b, &Options{Compression: codec, Level: level})
}

func FindTimestamp(b []byte, t kafka.Timestamp) (kafka.Offset, kafka.Timestamp, bool, error) {
	return FindTimestampFrom(b, t, 0)
}
