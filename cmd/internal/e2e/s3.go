package e2e

import (
	"context"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"chronik/actors/objectstore"
	"chronik/actors/objectstore/backend"
	"chronik/actors/objectstore/storetest"
)

const S3Bucket, s3AccessKey, S3SecretKey = "chronik", "test-access-key", "test-secret-key"

// S3 is an S3 server on loopback with one bucket, or a proxy in front of one. It stops at the end of the test.
type S3 struct {
	Endpoint string
	// Dir has the objects of the bucket as files. It is "" for SeaweedFS. The server may cache what is in it.
	Dir string
}

// StartS3 starts rclone's S3 server.
func StartS3(t testing.TB) *S3 {
	t.Helper()
	return startRclone(t, t.TempDir())
}

// StartS3Aside is StartS3 for benchmarks, which want a store on other machines: it keeps its objects in memory, and runs
// only on idle CPUs.
func StartS3Aside(t testing.TB) *S3 {
	t.Helper()
	Needs(t, "chrt")
	dir, err := os.MkdirTemp("/dev/shm", "chronik-s3-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	return startRclone(t, dir, "chrt", "--idle", "0")
}

func startRclone(t testing.TB, dir string, wrapper ...string) *S3 {
	t.Helper()
	Needs(t, "rclone")
	address := fmt.Sprint("127.0.0.1:", FreePorts(t, 1)[0])
	s := &S3{Endpoint: "http://" + address, Dir: filepath.Join(dir, "buckets", S3Bucket)}
	if err := os.MkdirAll(s.Dir, 0o755); err != nil {
		t.Fatal(err)
	}
	// Without ETags, the server need not hash a whole file for each range that is read.
	command := slices.Concat(wrapper, []string{"rclone", "serve", "s3", "buckets",
		"--addr", address, "--auth-key", s3AccessKey + "," + S3SecretKey, "--config", "", "--etag-hash", ""})
	Start(t, "rclone", dir, []string{"HOME=" + dir, "TMPDIR=" + dir}, command[0], command[1:]...)
	s.awaitBucket(t)
	return s
}

// StartSeaweedFS starts a second kind of S3 server, for the Extended suite.
func StartSeaweedFS(t testing.TB) *S3 {
	t.Helper()
	Needs(t, "weed")
	dir, ports := t.TempDir(), FreePorts(t, 8)
	identities := fmt.Sprintf(`{"identities": [{"name": "test", "actions": ["Admin", "Read", "Write", "List"],
		"credentials": [{"accessKey": %q, "secretKey": %q}]}]}`, s3AccessKey, S3SecretKey)
	if err := os.WriteFile(filepath.Join(dir, "s3.json"), []byte(identities), 0o600); err != nil {
		t.Fatal(err)
	}
	args := []string{"server", "-dir=" + dir, "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-master.telemetry=false",
		"-master.volumeSizeLimitMB=256", "-volume.max=100", "-volume.minFreeSpace=0", "-s3", "-s3.config=s3.json",
		"-s3.port.iceberg=0", "-s3.localSocket=s3.sock", "-filer.localSocket=filer.sock"}
	for i, service := range []string{"s3", "master", "volume", "filer"} {
		args = append(args, fmt.Sprintf("-%s.port=%d", service, ports[2*i]),
			fmt.Sprintf("-%s.port.grpc=%d", service, ports[2*i+1]))
	}
	Start(t, "weed", dir, []string{"HOME=" + dir}, "weed", args...)
	s := &S3{Endpoint: fmt.Sprint("http://127.0.0.1:", ports[0])}
	s.awaitBucket(t)
	return s
}

// Client returns an S3 client that is independent of the broker's code.
func (s *S3) Client(t testing.TB) *minio.Core {
	t.Helper()
	c, err := minio.NewCore(strings.TrimPrefix(s.Endpoint, "http://"), &minio.Options{Region: "us-east-1",
		Creds: credentials.NewStaticV4(s3AccessKey, S3SecretKey, ""), MaxRetries: 1})
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func (s *S3) awaitBucket(t testing.TB) {
	t.Helper()
	c := s.Client(t)
	Eventually(t, 2*time.Minute, "the S3 server", func() error {
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		defer cancel()
		if exists, err := c.BucketExists(ctx, S3Bucket); exists || err != nil {
			return err
		}
		return c.MakeBucket(ctx, S3Bucket, minio.MakeBucketOptions{})
	})
}

// URL returns a value for --object-store.
func (s *S3) URL(prefix string) string { return "s3://" + S3Bucket + "/" + prefix }

// Env returns the variables with which a node reaches the server.
func (s *S3) Env() []string {
	return []string{"AWS_ENDPOINT_URL=" + s.Endpoint, "AWS_REGION=us-east-1", "AWS_ACCESS_KEY_ID=" + s3AccessKey,
		"AWS_SECRET_ACCESS_KEY=" + S3SecretKey}
}

// Open returns the store at a URL, as a node sees it. more overrides variables of Env.
func (s *S3) Open(t testing.TB, url string, more ...string) objectstore.Store {
	t.Helper()
	options := backend.Options{Getenv: storetest.Getenv(append(s.Env(), more...)...), Dial: storetest.DialLoopback}
	store, err := options.Open(url)
	if err != nil {
		t.Fatal(err)
	}
	return store
}

// S3Proxy is an S3 whose faults a test may change at any time.
type S3Proxy struct {
	S3
	// Latency, a time.Duration, is added to each request. PutLatency is added to each PUT, on top of that.
	Latency, PutLatency atomic.Int64
	// Throttle is how many of the next requests get 503 SlowDown. ThrottleEvery, if not 0, adds each nth request.
	Throttle, ThrottleEvery atomic.Int64
	// Down closes each connection without a response.
	Down atomic.Bool
	// Refusal, if not 0, is the status of each response.
	Refusal atomic.Int64
	// Requests counts all requests, Throttled those that got SlowDown.
	Requests, Throttled atomic.Int64
	// Observe, if set, sees each request before it is passed on.
	Observe atomic.Pointer[func(*http.Request)]
}

// Proxy starts a proxy in front of the server.
func (s *S3) Proxy(t testing.TB) *S3Proxy {
	t.Helper()
	target, err := url.Parse(s.Endpoint)
	if err != nil {
		t.Fatal(err)
	}
	p, transport := &S3Proxy{S3: *s}, &http.Transport{MaxIdleConnsPerHost: 128, DisableCompression: true}
	forward := &httputil.ReverseProxy{Transport: transport, ErrorLog: log.New(io.Discard, "", 0),
		Rewrite: func(r *httputil.ProxyRequest) {
			r.SetURL(target)
			r.Out.Host = r.In.Host // the signature covers Host
		}}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if p.admit(w, r) {
			forward.ServeHTTP(w, r)
		}
	}))
	t.Cleanup(func() {
		server.CloseClientConnections()
		server.Close()
		transport.CloseIdleConnections()
	})
	p.Endpoint = server.URL
	return p
}

func (p *S3Proxy) admit(w http.ResponseWriter, r *http.Request) bool {
	n := p.Requests.Add(1)
	if observe := p.Observe.Load(); observe != nil {
		(*observe)(r)
	}
	objectstore.Goroutines{}.Sleep(r.Context(), time.Duration(p.Latency.Load()))
	if r.Method == http.MethodPut {
		objectstore.Goroutines{}.Sleep(r.Context(), time.Duration(p.PutLatency.Load()))
	}
	if p.Down.Load() {
		panic(http.ErrAbortHandler)
	}
	if status := p.Refusal.Load(); status != 0 {
		_, _ = io.Copy(io.Discard, r.Body)
		w.WriteHeader(int(status))
		return false
	}
	every := p.ThrottleEvery.Load()
	if (every > 0 && n%every == 0) || (p.Throttle.Load() > 0 && p.Throttle.Add(-1) >= 0) {
		p.Throttled.Add(1)
		_, _ = io.Copy(io.Discard, r.Body)
		w.Header().Set("Content-Type", "application/xml")
		w.WriteHeader(http.StatusServiceUnavailable)
		_, _ = io.WriteString(w, "<Error><Code>SlowDown</Code><Message>Too many requests.</Message></Error>")
		return false
	}
	return true
}

// StartTiered starts a standalone node with an object store, and lines of a config file.
func StartTiered(t *testing.T, s3 *S3, lines ...string) *Node {
	t.Helper()
	n := StandaloneIn(t, filepath.Join(t.TempDir(), "data"), "--object-store", s3.URL("tiered"),
		"--config", ConfigFile(t, lines...))
	n.Env = s3.Env()
	n.Restart(t)
	return n
}

// TieredConfigs returns the configs of a tiered topic, with further names and values.
func TieredConfigs(pairs ...string) map[string]*string {
	configs := map[string]*string{"remote.storage.enable": new("true")}
	for pair := range slices.Chunk(pairs, 2) {
		configs[pair[0]] = &pair[1]
	}
	return configs
}
