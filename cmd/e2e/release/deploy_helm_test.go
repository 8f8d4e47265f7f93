package release

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"

	"chronik/actors/actortest/suite"
	"chronik/cmd/e2e"
)

// kubeObject has the fields of the chart's objects that the tests use.
type kubeObject struct {
	Kind       string
	Metadata   struct{ Name string }
	StringData map[string]string `yaml:"stringData"`
	Spec       struct {
		Replicas       int
		ServiceName    string `yaml:"serviceName"`
		Policy         string `yaml:"podManagementPolicy"`
		NotReady       bool   `yaml:"publishNotReadyAddresses"`
		MaxUnavailable int    `yaml:"maxUnavailable"`
		Selector       struct {
			MatchLabels map[string]string `yaml:"matchLabels"`
			Labels      map[string]string `yaml:",inline"`
		}
		Template struct {
			Metadata struct{ Labels map[string]string }
			Spec     struct{ Containers []kubeContainer }
		}
	}
}

type kubeContainer struct {
	Args []string
	Env  []struct {
		Name, Value string
		From        struct {
			Field  *struct{}                   `yaml:"fieldRef"`
			Secret *struct{ Name, Key string } `yaml:"secretKeyRef"`
		} `yaml:"valueFrom"`
	}
	Ports []struct {
		Name string
		Port int `yaml:"containerPort"`
	}
	Mounts []struct {
		Path string `yaml:"mountPath"`
	} `yaml:"volumeMounts"`
	Liveness  kubeProbe `yaml:"livenessProbe"`
	Readiness kubeProbe `yaml:"readinessProbe"`
}

type kubeProbe struct {
	Get struct{ Path, Port string } `yaml:"httpGet"`
}

func helmTemplate(t *testing.T, values string) (string, error) {
	t.Helper()
	e2e.Needs(t, "helm")
	return e2e.Run(t, time.Minute, values, "helm", "template", "chronik", deployFile("helm"), "--namespace=apps", "--values=-")
}

// renderChart returns the chart's objects by kind and name.
func renderChart(t *testing.T, values string) map[string]kubeObject {
	t.Helper()
	out, err := helmTemplate(t, values)
	objects := map[string]kubeObject{}
	for d := yaml.NewDecoder(strings.NewReader(out)); err == nil; {
		var o kubeObject
		if err = d.Decode(&o); err == nil {
			objects[o.Kind+"/"+o.Metadata.Name] = o
		}
	}
	if !errors.Is(err, io.EOF) {
		t.Fatalf("%v\n%s", err, out)
	}
	return objects
}

// checkWiring checks what Kubernetes needs to start the pods together, name them, and protect their majority.
func checkWiring(t *testing.T, objects map[string]kubeObject) {
	t.Helper()
	set := objects["StatefulSet/chronik"].Spec
	if set.Policy != "Parallel" || !objects["Service/"+set.ServiceName].Spec.NotReady {
		t.Error("a pod would wait for others that wait for it")
	}
	if n := objects["PodDisruptionBudget/chronik"].Spec.MaxUnavailable; n != 1 {
		t.Errorf("%d pods may be evicted at a time", n)
	}
	for name, o := range objects {
		selected := maps.Clone(set.Template.Metadata.Labels)
		maps.Copy(selected, o.Spec.Selector.Labels)
		maps.Copy(selected, o.Spec.Selector.MatchLabels)
		empty := len(o.Spec.Selector.Labels)+len(o.Spec.Selector.MatchLabels) == 0
		if o.Kind != "Secret" && (empty || !maps.Equal(selected, set.Template.Metadata.Labels)) {
			t.Errorf("%s does not select the pods", name)
		}
	}
}

// TestHelmChart starts a process for each pod, with its rendered arguments and variables, under its DNS name. The last
// pod is no founder, and joins.
func TestHelmChart(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	for _, founders := range suite.Size(t, []int{3}, []int{1, 3}) {
		objects := renderChart(t, fmt.Sprintf(`{replicas: %d, founders: %d, clusterSecret: {value: "0123456789: abcdef"},
config: {log.retention.ms: 604800001, num.partitions: 2, log.cleaner.min.cleanable.ratio: 0.25}}`, founders+1, founders))
		checkWiring(t, objects)
		set := objects["StatefulSet/chronik"].Spec
		c := set.Template.Spec.Containers[0]
		const service = "chronik.apps.svc.cluster.local"
		var s containerScript
		for i := range set.Replicas {
			s.add("container %d chronik-%d.%s.apps.svc.cluster.local", i+1, i, set.ServiceName)
		}
		s.add(`echo 10.0.0.1 %s >>"$hosts"`, service)
		for i := range set.Replicas {
			env, args := podCommand(objects, c, fmt.Sprintf("chronik-%d", i))
			s.node(t, i+1, c.Mounts[0].Path, env, args)
		}
		ports := map[string]int{}
		for _, p := range c.Ports {
			ports[p.Name] = p.Port
		}
		for i := range set.Replicas {
			for _, probe := range []kubeProbe{c.Liveness, c.Readiness} {
				s.add("eventually curl -fsS 10.0.0.%d:%d%s", i+1, ports[probe.Get.Port], probe.Get.Path)
			}
		}
		kcat := fmt.Sprintf("inside 100 kcat -b %s:%d -t greetings", service, ports["kafka"])
		s.add("echo hello | %s -P", kcat)
		s.add("%s -C -c 1 | grep -x hello", kcat)
		s.add("eventually prints 2 ' %d brokers:|with 2 partitions' %s -L", set.Replicas, kcat)
		s.add("eventually inside 1 chronik-server cluster status")
		s.run(t)
	}
}

// podCommand resolves a container's variables and arguments as the kubelet does.
func podCommand(objects map[string]kubeObject, c kubeContainer, pod string) (env, args []string) {
	env, args = []string{"HOSTNAME=" + pod}, slices.Clone(c.Args)
	for _, v := range c.Env {
		if v.From.Field != nil {
			v.Value = pod
		} else if ref := v.From.Secret; ref != nil {
			v.Value = objects["Secret/"+ref.Name].StringData[ref.Key]
		}
		env = append(env, v.Name+"="+v.Value)
		for i := range args {
			args[i] = strings.ReplaceAll(args[i], "$("+v.Name+")", v.Value)
		}
	}
	return env, args
}

func TestHelmChartRefusesBadValues(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	for values, want := range map[string]string{
		"{}": "set clusterSecret.value",
		"{replicas: 1, clusterSecret: {existingSecret: mine}}": "founders must be between 1 and replicas",
	} {
		if out, err := helmTemplate(t, values); err == nil || !strings.Contains(out, want) {
			t.Errorf("%s: %v, want %q in\n%s", values, err, want, out)
		}
	}
}
