//go:build e2e

package release

import (
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"

	"chronik/cmd/internal/e2e"
)

// kubeObject has the fields of the chart's objects that the tests use.
type kubeObject struct {
	Kind     string
	Metadata struct {
		Name, UID  string
		Generation int
	}
	Data map[string]string
	Spec struct {
		Replicas       int
		ServiceName    string `yaml:"serviceName"`
		Policy         string `yaml:"podManagementPolicy"`
		NotReady       bool   `yaml:"publishNotReadyAddresses"`
		MaxUnavailable int    `yaml:"maxUnavailable"`
		Ports          []struct {
			NodePort int `yaml:"nodePort"`
		}
		Ingress []struct {
			From  []yaml.Node
			Ports []struct{ Port int }
		}
		Selector struct {
			MatchLabels map[string]string `yaml:"matchLabels"`
			Labels      map[string]string `yaml:",inline"`
		}
		Template struct {
			Metadata struct{ Labels, Annotations map[string]string }
			Spec     kubePod
		}
	}
}

// secret returns a value of a Secret.
func (o kubeObject) secret(t *testing.T, key string) string {
	t.Helper()
	value, err := base64.StdEncoding.DecodeString(o.Data[key])
	if err != nil {
		t.Fatal(err)
	}
	return string(value)
}

type kubePod struct {
	Containers []kubeContainer
	Init       []kubeContainer `yaml:"initContainers"`
	Volumes    []struct {
		Name   string
		Secret struct {
			Name string `yaml:"secretName"`
		}
		ConfigMap struct{ Name string } `yaml:"configMap"`
	}
}

type kubeContainer struct {
	Image         string
	Command, Args []string
	Lifecycle     struct {
		PreStop struct{ Exec struct{ Command []string } } `yaml:"preStop"`
	}
	Env []struct {
		Name, Value string
		From        struct {
			Field *struct {
				Path string `yaml:"fieldPath"`
			} `yaml:"fieldRef"`
			Secret    *struct{ Name, Key string } `yaml:"secretKeyRef"`
			ConfigMap *struct{ Name, Key string } `yaml:"configMapKeyRef"`
		} `yaml:"valueFrom"`
	}
	Ports []struct {
		Name string
		Port int `yaml:"containerPort"`
	}
	Mounts []struct {
		Name string
		Path string `yaml:"mountPath"`
	} `yaml:"volumeMounts"`
	Liveness  kubeProbe `yaml:"livenessProbe"`
	Readiness kubeProbe `yaml:"readinessProbe"`
}

type kubeProbe struct {
	Get struct{ Path, Port, Scheme string } `yaml:"httpGet"`
}

func helmTemplate(t *testing.T, values string, flags ...string) (string, error) {
	t.Helper()
	e2e.Needs(t, "helm")
	return e2e.Run(t, time.Minute, values, "helm",
		append([]string{"template", "chronik", deployFile("helm"), "--namespace=apps", "--values=-"}, flags...)...)
}

// renderChart returns the chart's objects by kind and name.
func renderChart(t *testing.T, values string, flags ...string) map[string]kubeObject {
	t.Helper()
	out, err := helmTemplate(t, values, flags...)
	objects := map[string]kubeObject{}
	for d := yaml.NewDecoder(strings.NewReader(out)); err == nil; {
		var o kubeObject
		err = d.Decode(&o)
		if err == nil {
			objects[o.Kind+"/"+o.Metadata.Name] = o
		}
	}
	if !errors.Is(err, io.EOF) {
		t.Fatalf("%v\n%s", err, out)
	}
	return objects
}

// kubelet turns containers into commands of a containerScript. Directories take the place of volumes, and the script
// writes the user's Secrets to secrets/NAME/KEY.
type kubelet struct {
	t       *testing.T
	dir     string
	objects map[string]kubeObject
}

var kubeReference = regexp.MustCompile(`\$\$|\$\(\w+\)`)

// command returns the command line of a container of pod n, or of a program that is executed in that container.
func (k *kubelet) command(n int, pod kubePod, c kubeContainer, exec ...string) string {
	name := fmt.Sprint("chronik-", n)
	fields := map[string]string{"metadata.name": name, "spec.nodeName": fmt.Sprint("host-", n), "status.hostIP": "127.0.0.1"}
	known := map[string]string{"$$": "$"}
	expand := func(text string) string {
		return kubeReference.ReplaceAllStringFunc(text, func(ref string) string {
			if value, ok := known[ref]; ok {
				return value
			}
			return ref
		})
	}
	words := []string{"HOSTNAME=" + name, "KUBERNETES_SERVICE_HOST=10.0.0.254", "KUBERNETES_SERVICE_PORT=6443"}
	fromFiles := ""
	for _, v := range c.Env {
		value := expand(v.Value)
		if v.From.Field != nil {
			value = fields[v.From.Field.Path]
		} else if ref := v.From.ConfigMap; ref != nil {
			value = k.objects["ConfigMap/"+ref.Name].Data[ref.Key]
		} else if ref := v.From.Secret; ref != nil {
			secret, rendered := k.objects["Secret/"+ref.Name]
			if !rendered {
				fromFiles += fmt.Sprintf(` %s="$(<secrets/%s/%s)"`, v.Name, ref.Name, ref.Key)
				continue
			}
			value = secret.secret(k.t, ref.Key)
		}
		words, known["$("+v.Name+")"] = append(words, v.Name+"="+value), value
	}
	if exec == nil {
		if c.Command == nil {
			c.Command = []string{"/chronik-server"}
		}
		for _, word := range slices.Concat(c.Command, c.Args) {
			exec = append(exec, expand(word))
		}
	}
	paths := []string{"/chronik-server", "chronik-server"}
	for _, m := range c.Mounts {
		paths = append(paths, m.Path, k.volume(name, pod, m.Name))
	}
	return fmt.Sprintf("inside %d env%s %s", n+1, fromFiles, strings.NewReplacer(paths...).Replace(shellWords(append(words, exec...)...)))
}

func (k *kubelet) volume(podName string, pod kubePod, name string) string {
	for _, v := range pod.Volumes {
		if v.Name == name && v.Secret.Name != "" {
			return "secrets/" + v.Secret.Name
		}
	}
	if name == "chronik-api" {
		return "secrets/api"
	}
	dir := filepath.Join(k.dir, podName, name)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		k.t.Fatal(err)
	}
	for _, v := range pod.Volumes {
		if v.Name != name {
			continue
		}
		for key, text := range k.objects["ConfigMap/"+v.ConfigMap.Name].Data {
			if err := os.WriteFile(filepath.Join(dir, key), []byte(text), 0o600); err != nil {
				k.t.Fatal(err)
			}
		}
	}
	return dir
}

// hook returns the command line of one of the chart's jobs. It runs in the client's container.
func (k *kubelet) hook(objects map[string]kubeObject, name string) string {
	pod := objects["Job/chronik-"+name].Spec.Template.Spec
	return k.command(99, pod, pod.Containers[0])
}
