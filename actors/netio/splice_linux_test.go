//go:build !portable

package netio

import (
	"bytes"
	"math/rand/v2"
	"net"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"chronik/actors/actortest/pki"
	"chronik/actors/env"
	"chronik/wal/vfs"
)

// mappedFile returns a file of random bytes, and all of its mapping.
func mappedFile(t *testing.T) (vfs.File, []byte) {
	t.Helper()
	f, err := vfs.OS{}.Create(filepath.Join(t.TempDir(), "f"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = f.Close() })
	data := make([]byte, 4<<20)
	_, _ = rand.NewChaCha8([32]byte{}).Read(data)
	if _, err := f.WriteAt(data, 0); err != nil {
		t.Fatal(err)
	}
	m, err := vfs.Map(f, func() {})
	if err != nil {
		t.Skip("files are not mapped on this system:", err)
	}
	t.Cleanup(m.Release)
	return f, m.Populate(0, int64(len(data)))
}

// exhaustPipes takes all pipes until the test ends, and returns how many.
func exhaustPipes(t *testing.T) (taken int) {
	t.Helper()
	for p := takePipe(); p != nil; p = takePipe() {
		t.Cleanup(func() { p.close() })
		taken++
	}
	return taken
}

func TestPipesAreBounded(t *testing.T) {
	taken := exhaustPipes(t)
	if open := int(openPipes.Load()); taken > open || open > maxPipes {
		t.Errorf("%d pipes were taken and %d are counted; the limit is %d", taken, open, maxPipes)
	}
}

func TestMappedPartsArrive(t *testing.T) {
	_, mapped := mappedFile(t)
	for _, how := range []string{"pipes", "one pin", "no pipes", "TLS"} {
		t.Run(how, func(t *testing.T) {
			near, far := connectAs(t, how)
			got := collectLarge(far)
			rng := rand.New(rand.NewPCG(1, 2))
			for range 30 {
				var parts, copied [][]byte
				size := []int{10, 5000, 400_000}[rng.IntN(3)]
				for range 1 + rng.IntN(min(3000, 4_000_000/size)) {
					part := mapped[rng.IntN(len(mapped)-size):][:rng.IntN(size)]
					if size > 10 && rng.IntN(4) == 0 {
						part = slices.Clone(part)
						copied = append(copied, part)
					}
					parts = append(parts, part)
				}
				want := slices.Concat(parts...)
				near.Send(parts, func() {
					for _, part := range copied { // as a pool of buffers would
						clear(part)
					}
				})
				if !bytes.Equal(<-got.frames, want) {
					t.Fatalf("a frame of %d parts has changed", len(parts))
				}
			}
		})
	}
}

func skipWithoutSplice(t *testing.T, mapped []byte) {
	t.Helper()
	p := takePipe()
	if p == nil || p.fill(&net.Buffers{mapped[:1]}, func([]byte) bool { return true }, new(pinLimit)) == 0 {
		t.Skip("this system does not allow splicing")
	}
	p.close()
}

func TestMappedPartsAreNotCopied(t *testing.T) {
	f, mapped := mappedFile(t)
	skipWithoutSplice(t, mapped)
	near, far := connectAs(t, "pipes")
	sent := make(chan struct{})
	near.Send([][]byte{mapped[:4096]}, func() { close(sent) })
	<-sent
	if _, err := f.WriteAt([]byte("changed"), 0); err != nil {
		t.Fatal(err)
	}
	got := collectLarge(far)
	if !bytes.HasPrefix(<-got.frames, []byte("changed")) {
		t.Error("the socket does not have the file's page")
	}
}

func TestFaultClosesConnection(t *testing.T) {
	f, mapped := mappedFile(t)
	if err := f.Truncate(1 << 20); err != nil {
		t.Fatal(err)
	}
	for _, how := range []string{"pipes", "one pin", "no pipes", "TLS"} {
		t.Run(how, func(t *testing.T) {
			near, far := connectAs(t, how)
			got := collectLarge(far)
			near.Send([][]byte{mapped}, nil)
			if frame, ok := <-got.frames; ok {
				t.Errorf("got a frame of %d bytes", len(frame))
			}
		})
	}
}

func connectAs(t *testing.T, how string) (near, far env.Socket) {
	t.Helper()
	near, far = connect(t)
	t.Cleanup(near.Close)
	t.Cleanup(far.Close)
	pinned := 2 * folioSize
	switch how {
	case "one pin":
		pinned = folioSize
	case "no pipes":
		exhaustPipes(t)
	case "TLS":
		ca := pki.NewCA(t)
		near.(env.SecureSocket).UseTLS(env.TLS{Config: ca.Config(ca.Issue("server"))})
		far.(env.SecureSocket).UseTLS(env.TLS{Config: ca.Config(nil), Client: true})
	}
	near.Start(env.SocketLimits{MaxInflight: 1, WriteTimeout: time.Minute, Pins: Network{}.NewPinLimit(pinned)},
		&taken{s: near, frames: make(chan []byte), closed: make(chan error, 1)})
	return near, far
}

func collectLarge(s env.Socket) *taken {
	in := &taken{s: s, frames: make(chan []byte, 1), closed: make(chan error, 1)}
	s.Start(env.SocketLimits{MaxInflight: 1}, in)
	return in
}
