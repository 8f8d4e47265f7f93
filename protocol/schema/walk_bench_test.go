package schema

import "testing"

func benchmarkOrders(b *testing.B, run func(s *Schema, payload []byte) error) {
	for _, s := range orderSchemas(b) {
		b.Run(string(s.Type()), func(b *testing.B) {
			payload := mustEncode(b, s, order)
			b.SetBytes(int64(len(payload)))
			b.ReportAllocs()
			for b.Loop() {
				if err := run(s, payload); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

func BenchmarkWalk(b *testing.B) {
	targets := map[*Schema]*Target{}
	benchmarkOrders(b, func(s *Schema, payload []byte) error {
		if targets[s] == nil {
			targets[s] = targetOf(b, s)
		}
		_, err := s.Walk(nil, payload, targets[s], discard{})
		return err
	})
}

func BenchmarkDecode(b *testing.B) {
	benchmarkOrders(b, func(s *Schema, payload []byte) error {
		_, err := s.Decode(nil, payload, MaxSize)
		return err
	})
}
