//go:build e2e

package release

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"

	"chronik/actors/actortest/pki"
	"chronik/cmd/internal/e2e"
)

// apiServer is a Kubernetes API server on the loopback address. It has no controllers and no kubelet, so no pod runs.
type apiServer struct {
	url, kubeconfig string
	client          *http.Client
	namespaces      int
}

func startAPIServer(t *testing.T) *apiServer {
	t.Helper()
	e2e.Needs(t, "etcd", "kube-apiserver", "kubectl", "helm", "bash", "git", "tar")
	dir, ports := t.TempDir(), e2e.FreePorts(t, 3)
	clients, peers := fmt.Sprint("http://127.0.0.1:", ports[0]), fmt.Sprint("http://127.0.0.1:", ports[1])
	e2e.Start(t, "etcd", dir, nil, "etcd", "--data-dir=etcd", "--listen-client-urls="+clients, "--advertise-client-urls="+clients,
		"--listen-peer-urls="+peers, "--initial-advertise-peer-urls="+peers, "--initial-cluster=default="+peers)

	ca := pki.NewCA(t)
	server, admin := ca.Issue("server"), ca.Issue("admin")
	caFile := pki.File(t, ca.CertificatePEM())
	serverFile := pki.File(t, server.PEM())
	adminFile := pki.File(t, admin.PEM())
	e2e.Start(t, "kube-apiserver", dir, nil, "kube-apiserver", "--etcd-servers="+clients, fmt.Sprint("--secure-port=", ports[2]),
		"--bind-address=127.0.0.1", "--advertise-address=127.0.0.1", "--endpoint-reconciler-type=none",
		"--tls-cert-file="+serverFile, "--tls-private-key-file="+serverFile, "--client-ca-file="+caFile, "--anonymous-auth=false",
		"--service-account-issuer=test", "--service-account-key-file="+serverFile, "--service-account-signing-key-file="+serverFile,
		"--service-cluster-ip-range=10.96.0.0/16", "--disable-admission-plugins=ServiceAccount")

	s := &apiServer{url: fmt.Sprint("https://localhost:", ports[2]),
		client: &http.Client{Timeout: time.Minute, Transport: &http.Transport{TLSClientConfig: ca.Config(admin)}}}
	s.kubeconfig = pki.File(t, fmt.Appendf(nil, `{apiVersion: v1, kind: Config, current-context: c,
contexts: [{name: c, context: {cluster: c, user: c}}], clusters: [{name: c, cluster: {server: %q, certificate-authority: %q}}],
users: [{name: c, user: {client-certificate: %[3]q, client-key: %[3]q}}]}`, s.url, caFile, adminFile))
	t.Setenv("KUBECONFIG", s.kubeconfig)
	t.Setenv("KUBECACHEDIR", filepath.Join(dir, "cache"))
	for _, variable := range os.Environ() { // HELM_KUBEAPISERVER and its like would override the file
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "HELM_") {
			t.Setenv(name, "")
		}
	}
	e2e.Eventually(t, 3*time.Minute, "a ready API server", func() error {
		_, err := s.request(http.MethodGet, "/readyz", "")
		return err
	})
	return s
}

func (s *apiServer) request(method, path, body string) ([]byte, error) {
	req, err := http.NewRequest(method, s.url+path, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	req.Header.Set("Content-Type", "application/yaml")
	if method == http.MethodPatch {
		req.Header.Set("Content-Type", "application/merge-patch+json")
	}
	resp, err := s.client.Do(req)
	if err != nil {
		return nil, err
	}
	defer func() { _ = resp.Body.Close() }()
	out, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode >= 300 {
		err = fmt.Errorf("%s %s: %s: %s", method, path, resp.Status, out)
	}
	return out, err
}

// helmRelease is a release in a namespace of its own, which enforces the restricted Pod Security Standard.
type helmRelease struct {
	*testing.T
	server          *apiServer
	name, namespace string
	nodes           int    // the number of nodes that the scale-down hook finds
	down            int    // the number of further members, whose pods have no address
	removed         string // the ids that it has removed
}

func (s *apiServer) release(t *testing.T, name string) *helmRelease {
	t.Helper()
	s.namespaces++
	r := &helmRelease{T: t, server: s, name: name, namespace: fmt.Sprint("test-", s.namespaces)}
	r.call(http.MethodPost, "/api/v1/namespaces",
		"metadata: {name: "+r.namespace+", labels: {pod-security.kubernetes.io/enforce: restricted}}")
	return r
}

func (r *helmRelease) call(method, path, body string) []byte {
	r.Helper()
	out, err := r.server.request(method, path, body)
	if err != nil {
		r.Fatal(err)
	}
	return out
}

func (r *helmRelease) path(resource string) string {
	group := "/api/v1"
	if strings.HasPrefix(resource, "statefulsets") {
		group = "/apis/apps/v1"
	} else if strings.HasPrefix(resource, "jobs") {
		group = "/apis/batch/v1"
	}
	return group + "/namespaces/" + r.namespace + "/" + resource
}

// list returns the objects of a resource by name.
func (r *helmRelease) list(resource string) map[string]kubeObject {
	r.Helper()
	var list struct{ Items []kubeObject }
	if err := yaml.Unmarshal(r.call(http.MethodGet, r.path(resource), ""), &list); err != nil {
		r.Fatal(err)
	}
	objects := map[string]kubeObject{}
	for _, o := range list.Items {
		objects[o.Metadata.Name] = o
	}
	return objects
}

// admit returns a pod of a StatefulSet or Job as Kubernetes would store it. The test fails if that pod is refused.
func (r *helmRelease) admit(object string) string {
	r.Helper()
	var owner struct {
		Spec struct {
			Template struct{ Spec map[string]json.RawMessage }
		}
	}
	if err := json.Unmarshal(r.call(http.MethodGet, r.path(object), ""), &owner); err != nil {
		r.Fatal(err)
	}
	spec := owner.Spec.Template.Spec
	if strings.HasPrefix(object, "statefulsets") { // the controller adds the claim
		const claim = `{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}`
		if others := strings.TrimPrefix(string(spec["volumes"]), "["); others != "" {
			spec["volumes"] = []byte("[" + claim + "," + others)
		} else {
			spec["volumes"] = []byte("[" + claim + "]")
		}
	}
	text, err := json.Marshal(spec)
	if err != nil {
		r.Fatal(err)
	}
	return string(r.call(http.MethodPost, r.path("pods?dryRun=All"), fmt.Sprintf(`{"metadata": {"name": "pod"}, "spec": %s}`, text)))
}

// try runs Helm and the jobs that it starts, and returns the output of both.
func (r *helmRelease) try(command string, args ...string) (out string, ok bool) {
	r.Helper()
	seen := map[string]bool{}
	for _, job := range r.list("jobs") {
		seen[job.Metadata.UID] = true
	}
	helm := e2e.Start(r, "helm", r.TempDir(), nil, "helm",
		slices.Concat([]string{command, r.name, "--namespace=" + r.namespace, "--kubeconfig=" + r.server.kubeconfig}, args)...)
	e2e.Eventually(r, 5*time.Minute, "the end of helm "+command, func() error {
		select {
		case <-helm.Done:
			return nil
		default:
		}
		for _, job := range r.list("jobs") {
			if !seen[job.Metadata.UID] {
				seen[job.Metadata.UID] = true
				out += r.runJob(job)
			}
		}
		return io.ErrNoProgress
	})
	return out + strings.Join(helm.Lines(), "\n"), helm.Cmd.ProcessState.Success()
}

func (r *helmRelease) succeeds(command string, args ...string) string {
	r.Helper()
	out, ok := r.try(command, args...)
	if !ok {
		r.Fatalf("helm %s %v:\n%s", command, args, out)
	}
	return out
}

// refuses checks that a command fails with a message, and neither removes a node nor changes the StatefulSet.
func (r *helmRelease) refuses(message, command string, args ...string) {
	r.Helper()
	removed, before := r.removed, r.list("statefulsets")["chronik"].Metadata.Generation
	out, ok := r.try(command, args...)
	if ok || !strings.Contains(out, message) {
		r.Errorf("helm %s %v: success %v, want %q in\n%s", command, args, ok, message, out)
	}
	if after := r.list("statefulsets")["chronik"].Metadata.Generation; r.removed != removed || after != before {
		r.Fatalf("helm %s %v: removed nodes %q; generation %d, then %d", command, args, r.removed, before, after)
	}
}

// runJob stands in for the controller and the kubelet. It runs the scale-down script against a stand-in for the
// cluster; TestHelmChart and TestHelmChartForProduction run all hooks against real nodes.
func (r *helmRelease) runJob(job kubeObject) (out string) {
	r.Helper()
	const cluster = `server() {
  if [ "$2" = remove-node ]; then echo "removed ${*:5}"; return; fi
  for ((n = 0; n < NODES; n++)); do echo "\"address\": \"$NAME-$n.$PODS:9092\""; done
  for ((; n < NODES + DOWN; n++)); do printf '"id": %d,\n  "address": ""\n' $n; done
}
getent() { [[ $2 =~ -([0-9]+)\. ]] && ((BASH_REMATCH[1] < NODES)); }
`
	object := "jobs/" + job.Metadata.Name
	r.admit(object)
	var err error
	if c := job.Spec.Template.Spec.Containers[0]; strings.HasSuffix(object, "-scale-down") {
		line, maps := []string{fmt.Sprint("NODES=", r.nodes), fmt.Sprint("DOWN=", r.down)}, r.list("configmaps")
		for _, v := range c.Env {
			if ref := v.From.ConfigMap; ref != nil {
				v.Value = maps[ref.Name].Data[ref.Key]
			}
			line = append(line, v.Name+"="+v.Value)
		}
		script := strings.NewReplacer("$$", "$", "/chronik-server", "server").Replace(c.Command[2])
		out, err = e2e.Run(r, time.Minute, "", "env", append(line, "bash", "-c", cluster+script)...)
		if ids, ok := strings.CutPrefix(out, "removed "); ok {
			r.removed += strings.TrimSpace(ids)
			r.nodes -= len(strings.Fields(ids))
		}
	}
	status := `{"status": {"startTime": %[1]q, "completionTime": %[1]q, "succeeded": 1,
"conditions": [{"type": "SuccessCriteriaMet", "status": "True"}, {"type": "Complete", "status": "True"}]}}`
	if err != nil {
		status = `{"status": {"startTime": %q, "failed": 1,
"conditions": [{"type": "FailureTarget", "status": "True"}, {"type": "Failed", "status": "True"}]}}`
	}
	r.call(http.MethodPatch, r.path(object+"/status"), fmt.Sprintf(status, time.Now().Format(time.RFC3339)))
	return out
}

func (r *helmRelease) kubectl(line string) {
	r.Helper()
	outputOf(r, "kubectl", append(strings.Fields(line), "--namespace="+r.namespace, "--kubeconfig="+r.server.kubeconfig)...)
}

// withoutLookup returns a chart of the objects that `helm template` prints, which is how Argo CD renders a chart.
func (r *helmRelease) withoutLookup(args ...string) string {
	r.Helper()
	dir := r.TempDir()
	outputOf(r, "helm", append([]string{"template", r.name, deployFile("helm"), "--namespace=" + r.namespace, "--output-dir=" + dir}, args...)...)
	chart := filepath.Join(dir, "chronik")
	if err := os.WriteFile(filepath.Join(chart, "Chart.yaml"), []byte("{apiVersion: v2, name: chronik, version: 1.0.0}"), 0o600); err != nil {
		r.Fatal(err)
	}
	return chart
}

func releasedChart(t *testing.T, r e2e.Release) string {
	t.Helper()
	dir := t.TempDir()
	archive := filepath.Join(t.TempDir(), "chart.tar")
	outputOf(t, "git", "-C", e2e.Root(), "archive", "-o", archive, r.String()+":cmd/chronik-server/deploy/helm")
	outputOf(t, "tar", "-C", dir, "-xf", archive)
	return dir
}
