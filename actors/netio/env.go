package netio

import (
	"crypto/rand"
	"encoding/binary"
	"log/slog"
	mathrand "math/rand/v2"
	"sync/atomic"

	"chronik/actors/env"
	"chronik/wal/vfs"
)

// NewEnv returns the production environment: the system's clock, randomness, sockets and files. fatal must
// end the process and not return.
func NewEnv(log *slog.Logger, fatal func(text string)) *env.Env {
	next := sources()
	return &env.Env{Clock: Clock{}, Rand: next(), NewRand: next, Network: Network{}, FS: vfs.OS{}, Log: log,
		Buffer: buffer, Fatal: fatal, ReadFile: ReadFile, Fetch: Fetch,
		Exchange: newHTTPClient(nil, exchangeTimeout, maxExchange).exchange}
}

// sources returns a function that creates a new random source with each call.
func sources() func() *mathrand.Rand {
	var base [32]byte
	_, _ = rand.Read(base[:]) // never fails (Go 1.24)
	var n atomic.Uint64
	return func() *mathrand.Rand {
		seed := base
		binary.LittleEndian.PutUint64(seed[:], n.Add(1))
		return mathrand.New(mathrand.NewChaCha8(seed))
	}
}
