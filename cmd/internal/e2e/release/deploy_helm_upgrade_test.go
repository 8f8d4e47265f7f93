//go:build e2e

package release

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"
	"time"

	"chronik/actors/actortest/pki"
	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

// TestHelmChartStopWait runs the preStop hook on a clock that each request advances by 1,000 seconds.
func TestHelmChartStopWait(t *testing.T) {
	suite.Require(t, suite.Quick)
	e2e.Needs(t, "bash")
	const stubs = `sleep() { SECONDS=$((SECONDS + 1000)); echo waited; }
getent() { $OTHERS_STAY; }
curl() { ((SECONDS >= 50000 && RECOVERS)) || ! echo "curl: (22) The requested URL returned error: 503 $REASON"; }
`
	const down, never = "no: 3 partitions: no majority; node 0 is down", "no: never, even with all replicas in sync; 1 partition: only replica"
	for _, x := range []struct {
		reason     string
		othersStay bool
		recovers   int
		waits      int
	}{
		{down, true, 1, 50},
		{down, true, 0, 86},
		{down, false, 0, 3},
		{never, true, 0, 3},
		{never + "; node 0 is down", true, 0, 3},
		{never + "; 3 partitions: no majority; waiting can help 3 of the 4 partitions", true, 1, 50},
		{"unknown: this node has no contact with a metadata quorum", true, 0, 3},
	} {
		script := fmt.Sprintf("REASON=%q OTHERS_STAY=%v RECOVERS=%d\n", x.reason, x.othersStay, x.recovers) +
			stubs + e2e.ReadText(t, deployFile("helm/files/pre-stop.sh"))
		out, err := e2e.Run(t, time.Minute, "", "bash", "-c", script, "pre-stop", "url", "3000", "86000", "name")
		if waits := strings.Count(out, "waited"); waits != x.waits || (err == nil) != (x.recovers == 1) {
			t.Errorf("%+v: %d waits, %v", x, waits, err)
		}
	}
}

func TestHelmChartRestartsForANewSecret(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	checksums := map[string]bool{}
	for values, previous := range map[string]string{"value: old": "", "value: new, previous: old": "old", "value: new": ""} {
		objects := renderChart(t, "clusterSecret: {"+values+"}", "--set=replicas=0")
		template := objects["StatefulSet/chronik"].Spec.Template
		checksums[template.Metadata.Annotations["checksum/secret"]] = true
		k := kubelet{t, t.TempDir(), objects}
		_, overwrites := objects["Secret/chronik"].Data["previous-cluster-secret"]
		command := k.command(0, template.Spec, template.Spec.Containers[0])
		if !overwrites || !strings.Contains(command, "CHRONIK_PREVIOUS_CLUSTER_SECRET="+previous+"'") {
			t.Errorf("%s: the previous secret is not %q in %s", values, previous, command)
		}
	}
	if len(checksums) != 3 {
		t.Errorf("the pods of different secrets are the same: %v", checksums)
	}
	// Kubernetes refuses a variable that is listed twice.
	for _, values := range []string{"config: {previous-cluster-secret: old}", "env: [{name: CHRONIK_PREVIOUS_CLUSTER_SECRET, value: old}]",
		"secretConfig: [{setting: previous-cluster-secret, secret: s, key: k}]"} {
		out, err := helmTemplate(t, values, "--set=clusterSecret.value=new", "--show-only=templates/statefulset.yaml")
		if n := strings.Count(out, "CHRONIK_PREVIOUS_CLUSTER_SECRET"); err != nil || n != 1 {
			t.Errorf("%s: the variable is set %d times; %v", values, n, err)
		}
	}
}

// liveRelease serves what the chart looks up: a StatefulSet with volumes of 1Ti, and the cluster secret "old".
func liveRelease(t *testing.T, replicas int) (kubeconfig string) {
	resources := func(version string, kinds ...string) string {
		for i, kind := range kinds {
			kinds[i] = fmt.Sprintf(`{"name":"%ss","kind":%q,"namespaced":true}`, strings.ToLower(kind), kind)
		}
		return fmt.Sprintf(`{"groupVersion":%q,"resources":[%s]}`, version, strings.Join(kinds, ","))
	}
	const group = `{"name":"%[1]s","versions":[{"groupVersion":"%[1]s/v1","version":"v1"}]}`
	documents := map[string]string{
		"/version":        `{"major":"1","minor":"37","gitVersion":"v1.37.0"}`,
		"/api":            `{"versions":["v1"]}`,
		"/apis":           `{"groups":[` + fmt.Sprintf(group, "apps") + "," + fmt.Sprintf(group, "policy") + "]}",
		"/api/v1":         resources("v1", "Secret", "Service"),
		"/apis/apps/v1":   resources("apps/v1", "StatefulSet"),
		"/apis/policy/v1": resources("policy/v1", "PodDisruptionBudget"),
		"/api/v1/namespaces/apps/secrets/chronik": `{"apiVersion":"v1","kind":"Secret","data":{"cluster-secret":"b2xk"}}`,
		"/apis/apps/v1/namespaces/apps/statefulsets/chronik": `{"apiVersion":"apps/v1","kind":"StatefulSet","spec":{"replicas":` +
			strconv.Itoa(replicas) + `,"volumeClaimTemplates":[{"spec":{"resources":{"requests":{"storage":"1Ti"}}}}]}}`,
	}
	api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if documents[r.URL.Path] == "" {
			http.NotFound(w, r)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(json.RawMessage(documents[r.URL.Path]))
	}))
	t.Cleanup(api.Close)
	return pki.File(t, fmt.Appendf(nil, `{apiVersion: v1, kind: Config, current-context: c, contexts: [{name: c, context: {cluster: c}}],
clusters: [{name: c, cluster: {server: %q}}]}`, api.URL))
}

func TestHelmChartChecksUpgrades(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Setenv("KUBECACHEDIR", t.TempDir())
	running, stopped := liveRelease(t, 3), liveRelease(t, 0)
	for _, x := range []struct{ cluster, set, want string }{
		{running, "storage.size=1024Gi", ""},
		{running, "storage.size=1099511627776", ""},
		{running, "storage.size=1.5Ti", "to grow the volumes"},
		{running, "storage.className=fast", "storage.className is"},
		{running, "clusterSecret.value=new", "set clusterSecret.previous"},
		{running, "clusterSecret.value=new,clusterSecret.previous=old", ""},
		{stopped, "clusterSecret.value=new", ""},
	} {
		out, err := helmTemplate(t, "{clusterSecret: {value: old}, storage: {size: 1Ti}}", "--set="+x.set,
			"--is-upgrade", "--dry-run=server", "--disable-openapi-validation", "--kubeconfig="+x.cluster)
		if (err == nil) != (x.want == "") || !strings.Contains(out, x.want) {
			t.Errorf("%s: %v, want %q in\n%.500s", x.set, err, x.want, out)
		}
	}
}
