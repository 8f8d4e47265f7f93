//go:build e2e

package objectstore

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"time"

	"chronik/actors/actortest/suite"
	"chronik/actors/objectstore"
	"chronik/actors/objectstore/storetest"
	"chronik/cmd/internal/e2e"
)

// multipartBytes makes an upload of two parts.
const multipartBytes = 8<<20 + 1000

func TestS3Rclone(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	testS3(t, e2e.StartS3(t))
}

func TestS3SeaweedFS(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	testS3(t, e2e.StartSeaweedFS(t))
}

func testS3(t *testing.T, s3 *e2e.S3) {
	t.Run("conformance", func(t *testing.T) {
		storetest.Conformance(t, s3.Open(t, s3.URL("a/b")), storetest.Sizes{Objects: 1010, Bytes: multipartBytes})
	})
	t.Run("throttled multipart upload", func(t *testing.T) { s3Throttled(t, s3.Proxy(t)) })
	t.Run("aborted upload", func(t *testing.T) { s3Aborted(t, s3.Proxy(t)) })
	t.Run("wrong settings", func(t *testing.T) { s3WrongSettings(t, s3) })
	t.Run("node", func(t *testing.T) { s3Node(t, s3.Proxy(t)) })
}

func s3Throttled(t *testing.T, proxy *e2e.S3Proxy) {
	var parts atomic.Int64
	proxy.Observe.Store(new(func(r *http.Request) {
		if r.URL.Query().Has("partNumber") {
			parts.Add(1)
		}
		if headers := fmt.Sprint(r.Header); r.Method == http.MethodPut &&
			(r.Header.Get("Content-MD5") == "" || strings.Contains(headers, "Checksum") || r.ContentLength > 8<<20) {
			t.Errorf("an upload of %d bytes has the headers %s", r.ContentLength, headers)
		}
	}))
	proxy.Latency.Store(int64(20 * time.Millisecond))
	proxy.ThrottleEvery.Store(2)
	proxy.Throttle.Store(3)
	store, data := proxy.Open(t, proxy.URL("throttled")), storetest.Content(2*multipartBytes)
	if err := store.Put(t.Context(), "x", int64(len(data)), bytes.NewReader(data)); err != nil {
		t.Fatal(err)
	}
	got := make([]byte, len(data)-5)
	if err := store.ReadAt(t.Context(), "x", got, 5); err != nil || !bytes.Equal(got, data[5:]) {
		t.Fatalf("the object differs (%v)", err)
	}
	if parts.Load() != 6 || proxy.Throttled.Load() < 8 {
		t.Errorf("%d attempts for 3 parts, %d requests throttled", parts.Load(), proxy.Throttled.Load())
	}
}

func s3Aborted(t *testing.T, proxy *e2e.S3Proxy) {
	store, broken := proxy.Open(t, proxy.URL("aborted")), errors.New("the source has vanished")
	body := io.MultiReader(bytes.NewReader(make([]byte, multipartBytes)), iotest.ErrReader(broken))
	var upload atomic.Pointer[string]
	proxy.Observe.Store(new(func(r *http.Request) {
		if r.URL.Query().Has("partNumber") {
			upload.Store(new(r.URL.Query().Get("uploadId")))
		}
	}))
	if err := store.Put(t.Context(), "x", 2*multipartBytes, body); !errors.Is(err, broken) || upload.Load() == nil {
		t.Fatalf("got %v", err)
	}
	left, err := proxy.Client(t).ListObjectParts(t.Context(), e2e.S3Bucket, "aborted/x", *upload.Load(), 0, 10)
	if len(left.ObjectParts) > 0 {
		t.Errorf("the server still has %d parts (%v)", len(left.ObjectParts), err)
	}
}

func s3WrongSettings(t *testing.T, s3 *e2e.S3) {
	for _, c := range []struct {
		url, variable string
		kind          error
		remedy        string
	}{
		{s3.URL("x"), "AWS_SECRET_ACCESS_KEY=wrong-secret", objectstore.ErrDenied, "AWS_SECRET_ACCESS_KEY"},
		{s3.URL("x"), "AWS_ACCESS_KEY_ID=nobody", objectstore.ErrDenied, "AWS_ACCESS_KEY_ID"},
		{"s3://no-such-bucket/x", "", objectstore.ErrMisconfigured, "create the bucket no-such-bucket"},
		{s3.URL("x"), "AWS_ENDPOINT_URL=https" + s3.Endpoint[4:], objectstore.ErrMisconfigured, "AWS_ENDPOINT_URL"},
	} {
		store := s3.Open(t, c.url, c.variable)
		_, listErr := store.List(t.Context(), objectstore.OwnerDir, "")
		_, statErr := store.Stat(t.Context(), "owner/x")
		for _, err := range []error{listErr, statErr} {
			if !errors.Is(err, c.kind) || !strings.Contains(err.Error(), c.remedy) ||
				strings.Contains(err.Error(), "wrong-secret") || strings.Contains(err.Error(), e2e.S3SecretKey) {
				t.Errorf("%s %s: got %v", c.url, c.variable, err)
			}
		}
	}
}

// s3Node starts a node during an outage, and then other clusters on the same prefix.
func s3Node(t *testing.T, proxy *e2e.S3Proxy) {
	start := func(name string, env ...string) (*e2e.Process, e2e.CommandLine) {
		port := fmt.Sprint(e2e.FreePorts(t, 1)[0])
		node := e2e.Start(t, name, t.TempDir(), append(proxy.Env(), env...), e2e.Binary(t), "--bind-addr", "127.0.0.1",
			"--kafka-port", port, "--metrics-port", "0", "--object-store", proxy.URL("node"))
		node.WaitLine(t, e2e.ReadyLine, time.Minute)
		return node, e2e.CommandLine{T: t, Addrs: []string{"127.0.0.1:" + port}}
	}
	await := func(c e2e.CommandLine, code int, texts ...string) {
		e2e.Eventually(t, time.Minute, "the doctor's report", func() error {
			return c.Diagnosis(code, "--skip redundancy,"+e2e.MachineChecks, texts...)
		})
	}
	proxy.Down.Store(true)
	owner, c := start("owner")
	c.Run("topic create t")
	c.Pipe("x\n", "topic produce t")
	await(c, 1, "object store unavailable", "AWS_ENDPOINT_URL")
	proxy.Down.Store(false)
	await(c, 0)
	owner.WaitLine(t, "object store available", time.Minute)

	proxy.Observe.Store(new(func(r *http.Request) {
		if r.Method != http.MethodGet && r.Method != http.MethodHead {
			t.Errorf("another cluster sent %s %s", r.Method, r.URL)
		}
	}))
	owner.Kill()
	stranger, c := start("stranger")
	await(c, 2, "belongs to another cluster", "--restore-from")
	denied, c := start("denied", "AWS_SECRET_ACCESS_KEY=wrong-secret")
	await(c, 2, "SignatureDoesNotMatch", "AWS_SECRET_ACCESS_KEY")
	for _, node := range []*e2e.Process{owner, stranger, denied} {
		node.WaitLine(t, "cannot use the object store", time.Minute)
		log := strings.Join(node.Lines(), "\n")
		if strings.Count(log, "cannot use the object store") != 1 || strings.Contains(log, "wrong-secret") ||
			strings.Contains(log, e2e.S3SecretKey) {
			t.Errorf("%s has logged:\n%s", node.Name, log)
		}
	}
}
