//go:build e2e

package release

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

const withSecret = "--set=clusterSecret.value=0123456789abcdef"

// TestHelmChartInKubernetes installs, upgrades and rolls back the chart in a real API server.
func TestHelmChartInKubernetes(t *testing.T) {
	suite.Require(t, suite.Extended)
	s := startAPIServer(t)
	run := func(name string, test func(*helmRelease)) {
		t.Run(name, func(t *testing.T) { test(s.release(t, "chronik")) })
	}
	run("production", productionValues)
	run("scale-down", scaleDown)
	run("rollback", rollbackThatScalesDown)
	run("without lookup", upgradesWithoutLookup)
	run("founders", foundersStay)
	run("pending pod", upgradeWithAPendingPod)
	run("user", userIDs)
	// Helm 3 has only client-side patches, and Helm 4 keeps them for the releases of Helm 3.
	for _, mode := range []string{"--server-side=true", "--server-side=false"} {
		run("password"+mode, func(r *helmRelease) { removedPassword(r, mode) })
		for _, from := range e2e.Releases[1:] { // the first has no chart
			run(from.String()+mode, func(r *helmRelease) { upgradeFrom(r, from, mode) })
		}
	}
	t.Run("names", func(t *testing.T) { releaseNames(t, s) })
}

// has checks the number of replicas, and that a pod is admitted and contains some texts. It returns the pod.
func (r *helmRelease) has(replicas int, texts ...string) string {
	r.Helper()
	sets := r.list("statefulsets")
	if got := sets["chronik"].Spec.Replicas; len(sets) != 1 || got != replicas {
		r.Errorf("%d StatefulSets and %d replicas, want 1 and %d", len(sets), got, replicas)
	}
	pod := r.admit("statefulsets/chronik")
	for _, text := range texts {
		if !strings.Contains(pod, text) {
			r.Errorf("no %s in %s", text, pod)
		}
	}
	return pod
}

func (r *helmRelease) hasSecret(key, want string) {
	r.Helper()
	if got := r.list("secrets")["chronik"].secret(r.T, key); got != want {
		r.Errorf("%s is %q in the Secret, want %q", key, got, want)
	}
}

func (r *helmRelease) hasRemoved(ids string) {
	r.Helper()
	if r.removed != ids {
		r.Errorf("the removed nodes are %q, want %q", r.removed, ids)
	}
}

func productionValues(r *helmRelease) {
	r.succeeds("install", deployFile("helm"), "--set=clusterSecret.existingSecret=peers,tls.existingSecret=tls,sasl.usersSecret=users",
		"--set=serviceAccount.create=true,racks.enabled=true,networkPolicy.enabled=true,external.enabled=true,external.domain=example.test",
		"--set=objectStore.url=s3://bucket/p,objectStore.existingSecret=s3,apply.file=topics: [],replicas=4")
	r.has(4, `"terminationGracePeriodSeconds":11400`, `"300","10800"`)
	r.nodes = 4
	r.succeeds("upgrade", deployFile("helm"), "--reuse-values", "--set=replicas=3,image.tag=next,maxStopWaitSeconds=60,stopWaitSeconds=10")
	r.has(3, "chronik-server:next", `"terminationGracePeriodSeconds":660`, `"10","60"`)
	r.hasRemoved("3")
	r.succeeds("uninstall")
}

func scaleDown(r *helmRelease) {
	chart := deployFile("helm")
	r.succeeds("install", chart, withSecret, "--set=replicas=5")
	r.nodes = 5
	for _, x := range [][2]string{
		{"storage.className=fast", "storage.className is"},
		{"storage.size=30Gi", "to grow the volumes"},
		{"resources.requests.memory=2Gi", "less than or equal to memory limit"},
		{"podAnnotations.not valid=x", "annotations: Invalid value"},
		{"volumeMounts[0].name=none,volumeMounts[0].mountPath=/none", "Not found"},
	} {
		r.refuses(x[1], "upgrade", chart, withSecret, "--set=replicas=3,"+x[0])
	}
	r.succeeds("upgrade", chart, withSecret, "--set=replicas=3,storage.size=20480Mi,resources.requests.cpu=1")
	r.has(3, `"cpu":"1"`)
	r.hasRemoved("3 4")
}

// A rollback is not rendered again, so only its hook can tell that the volumes have grown since.
func rollbackThatScalesDown(r *helmRelease) {
	chart := deployFile("helm")
	r.succeeds("install", chart, withSecret)
	r.nodes = 3
	r.succeeds("upgrade", chart, withSecret, "--set=replicas=4")
	r.nodes = 4
	r.succeeds("rollback", "1")
	r.has(3)
	r.hasRemoved("3")

	r.kubectl("delete statefulset chronik")
	r.succeeds("upgrade", chart, "--reuse-values", "--set=replicas=5,storage.size=100Gi")
	r.nodes = 5
	r.refuses("no node was removed", "rollback", "1")
}

func upgradesWithoutLookup(r *helmRelease) {
	sync := func(values string) string { return r.withoutLookup(withSecret, "--set="+values) }
	r.succeeds("install", releasedChart(r.T, e2e.FourthRelease), withSecret, "--set=replicas=2,founders=1")
	r.nodes = 2
	r.refuses("set founders=2", "upgrade", sync("replicas=3"))
	r.refuses("first upgrade with replicas=2", "upgrade", sync("replicas=1,founders=1,storage.className=fast"))
	r.succeeds("upgrade", sync("replicas=5,founders=2,config.ssl.key.password=old"))
	r.nodes = 5
	r.refuses("no node was removed", "upgrade", sync("replicas=3,founders=2,storage.className=fast"))
	r.refuses("no node was removed", "upgrade", sync("replicas=3,founders=2,storage.size=30Gi"))
	r.succeeds("upgrade", sync("replicas=3,founders=2"))
	r.has(3)
	r.hasRemoved("3 4")
	r.hasSecret("ssl.key.password", "")
}

// The last pod is replaced first, so a mistake in the values leaves it pending. The next upgrade is the repair.
func upgradeWithAPendingPod(r *helmRelease) {
	r.succeeds("install", deployFile("helm"), withSecret)
	r.nodes, r.down = 2, 1
	r.succeeds("upgrade", deployFile("helm"), withSecret, "--set=resources.requests.cpu=1")
	r.has(3, `"cpu":"1"`)
	r.hasRemoved("")
}

func (r *helmRelease) oneFounder() string {
	return fmt.Sprintf(`"--peers=0@chronik-0.chronik-nodes.%s.svc.cluster.local:5001"`, r.namespace)
}

func foundersStay(r *helmRelease) {
	r.succeeds("install", deployFile("helm"), withSecret, "--set=replicas=1,founders=1")
	r.nodes = 1
	for _, replicas := range []int{1, 0, 3} {
		r.succeeds("upgrade", deployFile("helm"), withSecret, fmt.Sprint("--set=replicas=", replicas))
		r.has(replicas, r.oneFounder())
	}
}

const (
	otherIDs = "--set=podSecurityContext.runAsUser=1001,podSecurityContext.runAsGroup=1002,podSecurityContext.fsGroup=1003"
	noIDs    = "--set=podSecurityContext.runAsUser=null,podSecurityContext.runAsGroup=null,podSecurityContext.fsGroup=null"
)

func (r *helmRelease) hasNoIDs(replicas int) {
	r.Helper()
	pod := r.has(replicas)
	for _, field := range []string{`"runAsUser"`, `"runAsGroup"`, `"fsGroup"`} {
		if strings.Contains(pod, field) {
			r.Errorf("%s is set in %s", field, pod)
		}
	}
}

func userIDs(r *helmRelease) {
	chart := deployFile("helm")
	r.succeeds("install", releasedChart(r.T, e2e.FourthRelease), withSecret)
	r.nodes = 3
	for _, values := range []string{"--reuse-values", withSecret} {
		r.succeeds("upgrade", chart, values, noIDs)
		r.hasNoIDs(3)
		r.succeeds("upgrade", chart, "--reuse-values")
		r.hasNoIDs(3)
		r.succeeds("upgrade", chart, values, otherIDs)
		r.has(3, `"runAsUser":1001`, `"runAsGroup":1002`, `"fsGroup":1003`)
	}
	// Here null would only undo the earlier values, and bring back the chart's.
	r.succeeds("upgrade", chart, "--reuse-values", strings.ReplaceAll(noIDs, "null", ""))
	r.hasNoIDs(3)
}

func removedPassword(r *helmRelease, mode string) {
	chart := deployFile("helm")
	r.succeeds("install", chart, mode, withSecret, "--set=config.ssl.key.password=old")
	r.nodes = 3
	r.hasSecret("ssl.key.password", "old")
	r.kubectl(`patch secret chronik --patch={"stringData":{"own.password":"mine"}}`)
	r.succeeds("upgrade", chart, withSecret)
	r.hasSecret("ssl.key.password", "")
	r.succeeds("upgrade", chart, withSecret)
	if _, ok := r.list("secrets")["chronik"].Data["ssl.key.password"]; ok {
		r.Error("the key outlasts a second upgrade")
	}
	r.succeeds("rollback", "1")
	r.hasSecret("ssl.key.password", "old")
	r.hasSecret("own.password", "mine")
}

func upgradeFrom(r *helmRelease, from e2e.Release, mode string) {
	old, chart := releasedChart(r.T, from), deployFile("helm")
	const kept = `{"ssl.key.password": "kept"`
	values := []string{withSecret, "--set=storage.className=fast,replicas=4,founders=1"}
	r.succeeds("install", append(values, old, mode, "--set-json=config="+kept+`, "ssl.keystore.password": "stale"}`)...)
	r.nodes = 4
	r.succeeds("upgrade", append(values, old, "--set-json=config="+kept+`, "ssl.truststore.password": "last"}`)...)

	r.refuses("storage.className is", "upgrade", chart, "--reuse-values", "--set=replicas=3,storage.className=slow")
	out := r.succeeds("upgrade", chart, "--reuse-values", "--set=replicas=3")
	r.has(3, r.oneFounder(), `"runAsUser":65532`)
	r.hasRemoved("3")
	r.hasSecret("ssl.keystore.password", "")
	r.hasSecret("ssl.truststore.password", "last")
	// --reuse-values also keeps the old chart's defaults.
	if warned := strings.Contains(out, "set maxStopWaitSeconds"); warned != (from == e2e.FourthRelease) {
		r.Errorf("wrong note on the grace period in\n%s", out)
	}

	r.succeeds("upgrade", chart, withSecret, "--set=storage.className=fast", "--set-json=config="+kept+"}")
	r.has(3, r.oneFounder(), `"terminationGracePeriodSeconds":11400`)
	r.hasSecret("ssl.truststore.password", "")
	r.hasSecret("ssl.key.password", "kept")
	r.hasSecret("cluster-secret", "0123456789abcdef")

	r.succeeds("rollback", "2")
	r.has(4, r.oneFounder())
	r.hasSecret("cluster-secret", "0123456789abcdef")
}

func releaseNames(t *testing.T, s *apiServer) {
	long := strings.Repeat("a", 42)
	for release, name := range map[string]string{
		"a.b":                "chronik-a-b",
		"1":                  "chronik-1",
		long + "bcdefghijkl": "chronik-" + long + "bc",
		long + "--b":         "chronik-" + long,
		long + "b.c":         "chronik-" + long + "b",
	} {
		r := s.release(t, release)
		r.succeeds("install", deployFile("helm"), withSecret, "--set=replicas=4,sasl.usersSecret=users,apply.file=topics: []",
			"--set=external.enabled=true,external.domain=example.test,serviceAccount.create=true,racks.enabled=true")
		r.nodes = 4
		r.succeeds("upgrade", deployFile("helm"), "--reuse-values", "--set=replicas=3")
		r.hasRemoved("3")
		r.admit("statefulsets/" + name)
	}
	r := s.release(t, "1chronik")
	r.refuses("begin the release name with a letter", "install", deployFile("helm"), withSecret)
	if left := r.call(http.MethodGet, r.path("secrets"), ""); strings.Contains(string(left), "1chronik") {
		t.Errorf("the refused release has left %s", left)
	}
}
