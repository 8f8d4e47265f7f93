//go:build e2e

package operator

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"net"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"chronik/actors/actortest/pki"
	"chronik/actors/actortest/suite"
	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/internal/e2e"
)

func cliDoctorOnCluster(c e2e.CommandLine, cluster *e2e.Cluster) {
	const skip = "--skip leaders," + e2e.MachineChecks
	e2e.Eventually(c, time.Minute, "a healthy cluster", func() error { return c.Diagnosis(0, skip) })
	c.Run("topic create single --partitions 3 --replication-factor 1")
	for range 6 {
		c.Run("topic consume single --to-end --group restless")
	}
	c.Must(c.Diagnosis(1, skip, "takes offline: single", `group "restless" rebalanced`))

	c.Run("topic create survivor --partitions 3")
	cluster.Nodes[2].Kill()
	for p := range 3 { // the stopped node has led one of them
		c.Pipe("x\n", fmt.Sprint("topic produce survivor --partition ", p))
	}
	c.Prints("x\nx\nx\n", "topic consume survivor --to-end")
	e2e.Eventually(c, 2*time.Minute, "the stopped node in the report", func() error {
		return c.Diagnosis(2, skip, "node 3 is down", "without a leader: single-", "out of sync")
	})
	var unknown int
	for _, p := range e2e.Decoded[admin.TopicDescription](c, "topic describe single").Partitions {
		if p.EndOffset < 0 {
			unknown++
		}
	}
	if unknown != 1 {
		c.Errorf("%d partitions have no offsets, want that of the stopped node", unknown)
	}
	c.Prints("plain\nsecond\n", "topic consume ledger --to-end")
}

// TestDoctorOnNode gives one node the problems that only the node itself can report.
func TestDoctorOnNode(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	ports := e2e.FreePorts(t, 3)
	keystore := pki.File(t, pki.NewCA(t).IssueUntil("node", time.Now().Add(time.Minute)).PEM())
	node := e2e.Start(t, "node", t.TempDir(), nil, "sh", "-c", `ulimit -n 1024 && exec "$@"`, "sh", e2e.Binary(t),
		"--metrics-port", fmt.Sprint(ports[2]), "--enable-fault-injection", "--override",
		"ssl.keystore.location="+keystore,
		"--override", fmt.Sprintf("listeners=PLAINTEXT://0.0.0.0:%d,SSL://127.0.0.1:%d", ports[0], ports[1]))
	node.WaitLine(t, e2e.ReadyLine, time.Minute)
	c := e2e.CommandLine{T: t, Addrs: []string{fmt.Sprint("localhost:", ports[0])}}
	inject := func(fault string) {
		args := strings.Fields(fmt.Sprintf("fault add %s --for 10m --metrics-server localhost:%d", fault, ports[2]))
		if r := c.Exec("", e2e.Binary(t), args...); r.Code != 0 {
			t.Fatalf("%+v", r)
		}
	}
	c.Must(c.Diagnosis(2, "", "may open only 1024", "listener PLAINTEXT is open to the network without authentication",
		"certificate of listener SSL on node", "too few nodes"))
	c.Must(c.Diagnosis(0, "--skip security,certificates,"+e2e.MachineChecks))
	c.Run("topic create slow")
	inject("slow-fsync --delay 150ms")
	cl := c.Client()
	e2e.Eventually(t, time.Minute, "slow fsync in the report", func() error {
		for range 8 {
			c.Must(e2e.Put(t, cl, "slow", 1))
		}
		return c.Diagnosis(2, "", "to write and sync its log")
	})
	inject("fill-disk")
	c.Must(c.Diagnosis(2, "--skip certificates", "0.0% of its disk free"))
}

func TestCLIOnSecuredNode(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	c, dir := e2e.CommandLine{T: t, Addrs: []string{e2e.StartStandalone(t).Addr}}, filepath.Join(t.TempDir(), "security")
	const skip = " --skip " + e2e.MachineChecks
	for _, options := range []string{"--client app", "--finish --force"} {
		c.Must(c.Diagnosis(1, skip, "without authentication"))
		if r := c.Try("", "cluster secure "+options, "--dir", dir); r.Code != 0 {
			t.Fatalf("%+v", r)
		}
	}
	as := func(user string) string { return " --command-config " + filepath.Join(dir, user+".java.properties") }
	c.Must(c.Diagnosis(0, as("admin")+skip))
	c.Must(c.Diagnosis(3, as("app")+skip, "not authorized"))
	c.Run("topic create private" + as("admin"))
	c.Pipe("secret\n", "topic produce private"+as("admin"))
	c.Prints("[]\n", "topic list -o json"+as("app"))
	c.Fails(1, "TOPIC_AUTHORIZATION_FAILED", "topic consume private --to-end"+as("app"))
	c.Run("acl add --principal User:app --operation read --topic private" + as("admin"))
	c.Prints("secret\n", "topic consume private --to-end"+as("app"))
	c.Run("topic describe private" + as("app"))
	c.Fails(1, "GROUP_AUTHORIZATION_FAILED", "topic consume private --to-end --group g"+as("app"))
	c.Fails(1, "TOPIC_AUTHORIZATION_FAILED", "topic delete private --yes"+as("app"))
	if r := c.Try("x\n", "topic produce private"+as("app")); r.Code != 1 ||
		!strings.Contains(r.Stderr, "AUTHORIZATION") {
		t.Errorf("produce without permission: %+v", r)
	}
	if r := onTerminal(c, "n\n", "user delete app"+as("admin")); r.Code != 1 ||
		!strings.Contains(r.Stdout, "cancelled") {
		t.Errorf("user delete on a terminal: %+v", r)
	}
}

func TestDoctorFindsWrongAdvertisedAddress(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = l.Close() }()
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			_ = conn.Close()
		}
	}()
	c := e2e.CommandLine{T: t, Addrs: []string{e2e.StartStandalone(t, "--advertised-addr", l.Addr().String()).Addr}}
	c.Must(c.Diagnosis(2, "", "advertises "+l.Addr().String()+", which cannot be reached from here"))
	if out := c.Try("", "cluster doctor").Stdout; strings.Contains(out, "[nodes]") || strings.Contains(out, "recover") {
		t.Errorf("a node that cannot be asked passes for a lost quorum:\n%s", out)
	}
}

// cliHangingTransaction needs a broker that does not verify transactional writes, which Chronik always does.
func cliHangingTransaction(c e2e.CommandLine) {
	c.Run("topic create stuck")
	record := kmsg.Record{Length: 7, Value: []byte("x")}
	now := time.Now().UnixMilli()
	batch := kmsg.RecordBatch{Magic: 2, Attributes: 0x10, FirstTimestamp: now, MaxTimestamp: now, ProducerID: 987654,
		NumRecords: 1, Records: record.AppendTo(nil)}
	batch.Length = int32(len(batch.AppendTo(nil)) - 12)
	raw := batch.AppendTo(nil)
	binary.BigEndian.PutUint32(raw[17:], crc32.Checksum(raw[21:], crc32.MakeTable(crc32.Castagnoli)))
	req := kmsg.NewPtrProduceRequest()
	req.Acks, req.TransactionID = -1, new("lost")
	req.Topics = []kmsg.ProduceRequestTopic{{Topic: "stuck",
		Partitions: []kmsg.ProduceRequestTopicPartition{{Records: raw}}}}
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(req.Key(), 11) // later ones add the partition to the transaction
	cl := c.Client(kgo.MaxVersions(versions))
	e2e.Eventually(c, time.Minute, "the stray write", func() error {
		resp, err := req.RequestWith(e2e.Within(c.T), cl)
		c.Must(err)
		return kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
	})
	c.Pipe("behind\n", "topic produce stuck")
	stopsAtTransaction(c, "stuck", "")
	const remedy = "transaction abort --topic stuck --partition 0 --start-offset 0"
	c.Must(c.Diagnosis(2, "--skip "+e2e.MachineChecks, remedy))
	c.Run(remedy + " --yes")
	c.Prints("behind\n", "topic consume stuck --from-beginning --max 1")
	c.Must(c.Diagnosis(0, "--skip "+e2e.MachineChecks))
}
