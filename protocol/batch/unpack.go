package batch

import "io"

// Unpack decompresses data that is not a batch, but compressed like the records of one. It fails if the
// result has more than limit bytes.
func Unpack(codec Codec, src []byte, limit int64) ([]byte, error) {
	if codec == Uncompressed {
		if int64(len(src)) > limit {
			return nil, errTooMuch
		}
		return src, nil
	}
	s, err := openStream(codec, src, Limits{Decompressed: limit, Memory: maxInMemory})
	if err != nil {
		return nil, err
	}
	defer s.close()
	if s.whole != nil {
		if int64(len(s.whole)) > limit {
			return nil, errTooMuch
		}
		return append([]byte(nil), s.whole...), nil
	}
	if s.reader == nil {
		return nil, nil
	}
	out, err := io.ReadAll(io.LimitReader(s.reader, limit+1))
	switch {
	case err != nil:
		return nil, decompressError(err)
	case int64(len(out)) > limit:
		return nil, errTooMuch
	}
	return out, nil
}
