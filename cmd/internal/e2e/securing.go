package e2e

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/cmd/chronik-server/credentials"
)

// Securing runs `cluster secure` on one cluster.
type Securing struct {
	T            *testing.T
	Dir, Servers string
}

func (s *Securing) Args(args ...string) []string {
	return append([]string{"cluster", "secure", "--dir", s.Dir, "--bootstrap-server", s.Servers}, args...)
}

func (s *Securing) Succeeds(want string, args ...string) string {
	s.T.Helper()
	out := MustRun(s.T, "", Binary(s.T), s.Args(args...)...)
	if !strings.Contains(out, want) {
		s.T.Fatalf("%v: want %q in:\n%s", args, want, out)
	}
	return out
}

func (s *Securing) Fails(want string, args ...string) string {
	s.T.Helper()
	return CommandFails(s.T, want, s.Args(args...)...)
}

func CommandFails(t *testing.T, want string, args ...string) string {
	t.Helper()
	out, err := Run(t, time.Minute, "", Binary(t), args...)
	if err == nil || !strings.Contains(out, want) {
		t.Fatalf("%v: want a failure with %q, got %v:\n%s", args, want, err, out)
	}
	return out
}

func (s *Securing) File(name string) string { return filepath.Join(s.Dir, name) }

func (s *Securing) Read(name string) string {
	s.T.Helper()
	b, err := os.ReadFile(s.File(name))
	if err != nil {
		s.T.Fatal(err)
	}
	return strings.TrimSpace(string(b))
}

// AsAdmin returns the arguments of another command, with the administrator's client file.
func (s *Securing) AsAdmin(args ...string) []string {
	return append(args, "--bootstrap-server", s.Servers, "--command-config", s.File("admin.java.properties"))
}

func (s *Securing) Login(user string) []kgo.Opt {
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(s.Read("ca.crt")))
	return credentials.Credentials{TLS: &tls.Config{RootCAs: roots}, Mechanism: "SCRAM-SHA-512", User: user,
		Password: s.Read(user + ".password")}.KafkaOptions(time.Minute)
}

// WantNoPlaintext fails unless a running node closes a plaintext connection without an answer.
func WantNoPlaintext(t *testing.T, n *Node) {
	t.Helper()
	n.WaitLine(t, "Press Ctrl-C", time.Minute)
	conn, err := net.Dial("tcp", n.Addr)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = conn.Close() }()
	_ = conn.SetDeadline(time.Now().Add(time.Minute))
	// No ACL covers this request, so only the port itself can refuse it.
	request := kmsg.NewRequestFormatter().AppendRequest(nil, &kmsg.ApiVersionsRequest{}, 1)
	_, err = conn.Write(request)
	if err == nil {
		_, err = conn.Read(make([]byte, 1))
	}
	if !errors.Is(err, io.EOF) && !errors.Is(err, syscall.ECONNRESET) {
		t.Fatalf("node %d in plaintext: got %v, want a closed connection", n.ID, err)
	}
}
