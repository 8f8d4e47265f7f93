//go:build e2e

package kafkatools

import (
	"bufio"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"chronik/cmd/chronik-server/internal/node"
)

func TestAdminMistakesChangeNothing(t *testing.T) {
	expect := at(t, startNode(t).Addrs()[0])
	const remove, user = "acls --remove --force --topic t ", "configs --alter --user u --add-config "
	expect("", "acls --add --topic t --allow-principal User:a", 0, "Adding")
	expect("", remove+"--allow-principal User:b", 0, "^$")
	for line, want := range map[string]string{
		"acls --remove --topic t":                      "nothing was removed",
		"acls --remove --force":                        "needs a resource",
		remove + "--operation Read":                    "needs --allow-principal",
		remove + "--allow-host 127.0.0.1":              "needs --allow-principal",
		remove + "--principal User:b":                  "needs --list",
		remove + "--allow-principal=":                  "has no type",
		user + "SCRAM-SHA-256=[password=p":             "takes KEY=VALUE",
		user + "SCRAM-SHA-256=[password=]":             "password=PASSWORD",
		user + "SCRAM-SHA-256=[password=p] --client c": "one named user",
		user + "producer_byte_rate=1 --topic t":        "one --entity-type",
		"configs --alter --broker= --add-config a=1":   "not empty",
		"configs --alter --broker -1 --add-config a=1": "broker id: invalid",
		"configs --describe --zookeeper z":             "use --bootstrap-server",
		"configs --describe -z z":                      "use --bootstrap-server",
		"cluster unregister --id 1":                    "only cluster-id.*remove-node",
		"metadata-quorum remove-controller":            "only describe.*voter",
	} {
		expect("", line, 1, want)
	}
	expect("", "configs --alter --user u --delete-config SCRAM-SHA-256", 1, "has no SCRAM")
	expect("", "configs --describe --entity-type users", 0, "^$")
	expect("y\n", "acls --remove --topic t", 0, "User:a")
	expect("", "acls --list", 0, "^$")
	expect("", user+"SCRAM-SHA-256=[password=p],SCRAM-SHA-512=[password=p]", 0, "Completed")
	expect("", "configs --describe --user u", 0, "256.*512")
}

func TestKafkaReady(t *testing.T) {
	addr := startNode(t).Addrs()[0]
	file := filepath.Join(t.TempDir(), "client")
	if err := os.WriteFile(file, []byte("bootstrap.servers="+addr), 0o600); err != nil {
		t.Fatal(err)
	}
	for line, want := range map[string]int{"kafka-ready -b " + addr + " 1 60": 0, "kafka-ready 1 60 -c " + file: 0,
		"kafka-ready 2 1 -b " + addr: 1, "kafka-ready 1": 1, "": 1} {
		if r := runTool(t, "", strings.Fields("cub "+line)...); r.code != want {
			t.Errorf("%s: %+v", line, r)
		}
	}
}

func TestControllerEndpoints(t *testing.T) {
	const kafka = "ID         HOST      PORT       RACK       ENDPOINT_TYPE  \n" + // from a controller of Kafka 4.4.0
		"1          localhost 9196       null       controller     \n"
	for asked, peers := range map[string][]string{"localhost:9196": nil, "127.0.0.1:9196": {"CONTROLLER://localhost:9196"}} {
		q := &node.Quorum{Endpoints: map[int32][]string{1: peers}}
		q.Log.CurrentVoters = []replicaState{{ReplicaID: 1}}
		var out strings.Builder
		r := &run{out: bufio.NewWriter(&out)}
		printEndpoints(r, "controller", controllerEndpoints(q, asked))
		if err := r.out.Flush(); err != nil || out.String() != kafka {
			t.Errorf("%s: got %q, %v", asked, out.String(), err)
		}
	}
}

// FuzzAdminArguments checks that an accepted change names each of its entities.
func FuzzAdminArguments(f *testing.F) {
	f.Add("--alter --user u --client-defaults --add-config SCRAM-SHA-256=[iterations=1,password=p],a=1")
	f.Add("--topic-partitions a:1-2,:3,b:-")
	f.Add("--add --topic t --cluster --deny-principal User:a --operation Alter")
	f.Fuzz(func(t *testing.T, line string) {
		partitionRanges(parse(offsetsOptions, strings.Fields(line)))
		selectACLs(parse(aclsOptions, strings.Fields(line)))
		a := parse(configsOptions, strings.Fields(line))
		all, change := entities(a), configChange(a)
		if all[0].quota != "" {
			parseClientChange(a, all, change)
		}
		if a.invalid == nil && a.has("alter") && !all[len(all)-1].Set {
			t.Errorf("%q names no entity", line)
		}
	})
}
