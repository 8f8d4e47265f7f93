package e2e

import (
	"encoding/binary"
	"encoding/json"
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
)

// machineChecks depend on the machine that runs the tests.
const machineChecks = "fsync,disk,descriptors"

// diagnosis returns an error unless the doctor exits with code, and has findings that contain each text.
func (c commandLine) diagnosis(code int, options string, texts ...string) error {
	r := c.try("", "cluster doctor -o json "+options)
	var report admin.Report
	if err := json.Unmarshal([]byte(r.stdout), &report); err != nil || r.code != code {
		return fmt.Errorf("want exit code %d, got %+v", code, r)
	}
	for _, text := range texts {
		if !strings.Contains(fmt.Sprint(report.Findings), text) {
			return fmt.Errorf("no %q in %v", text, report.Findings)
		}
	}
	return nil
}

func cliDoctorOnCluster(c commandLine, cluster *Cluster) {
	const skip = "--skip leaders," + machineChecks
	Eventually(c, time.Minute, "a healthy cluster", func() error { return c.diagnosis(0, skip) })
	c.run("topic create single --partitions 3 --replication-factor 1")
	for range 6 {
		c.run("topic consume single --to-end --group restless")
	}
	c.must(c.diagnosis(1, skip, "takes offline: single", `group "restless" rebalanced`))

	c.run("topic create survivor --partitions 3")
	cluster.Nodes[2].Kill()
	for p := range 3 { // the stopped node has led one of them
		c.pipe("x\n", fmt.Sprint("topic produce survivor --partition ", p))
	}
	c.prints("x\nx\nx\n", "topic consume survivor --to-end")
	Eventually(c, 2*time.Minute, "the stopped node in the report", func() error {
		return c.diagnosis(2, skip, "node 3 is down", "without a leader: single-", "out of sync")
	})
	var unknown int
	for _, p := range decoded[admin.TopicDescription](c, "topic describe single").Partitions {
		if p.EndOffset < 0 {
			unknown++
		}
	}
	if unknown != 1 {
		c.Errorf("%d partitions have no offsets, want that of the stopped node", unknown)
	}
	c.prints("plain\nsecond\n", "topic consume ledger --to-end")
}

// TestDoctorOnNode gives one node the problems that only the node itself can report.
func TestDoctorOnNode(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	ports := freePorts(t, 3)
	keystore := pki.File(t, pki.NewCA(t).IssueUntil("node", time.Now().Add(time.Minute)).PEM())
	node := Start(t, "node", t.TempDir(), nil, "sh", "-c", `ulimit -n 1024 && exec "$@"`, "sh", Binary(t),
		"--metrics-port", fmt.Sprint(ports[2]), "--enable-fault-injection", "--override",
		"ssl.keystore.location="+keystore,
		"--override", fmt.Sprintf("listeners=PLAINTEXT://0.0.0.0:%d,SSL://127.0.0.1:%d", ports[0], ports[1]))
	node.WaitLine(t, readyLine, time.Minute)
	c := commandLine{t, []string{fmt.Sprint("localhost:", ports[0])}}
	inject := func(fault string) {
		args := strings.Fields(fmt.Sprintf("fault add %s --for 10m --metrics-server localhost:%d", fault, ports[2]))
		if r := c.exec("", Binary(t), args...); r.code != 0 {
			t.Fatalf("%+v", r)
		}
	}
	c.must(c.diagnosis(2, "", "may open only 1024", "listener PLAINTEXT is open to the network without authentication",
		"certificate of listener SSL on node", "too few nodes"))
	c.must(c.diagnosis(0, "--skip security,certificates,"+machineChecks))
	c.run("topic create slow")
	inject("slow-fsync --delay 150ms")
	cl := c.client()
	Eventually(t, time.Minute, "slow fsync in the report", func() error {
		for range 8 {
			c.must(put(t, cl, "slow", 1))
		}
		return c.diagnosis(2, "", "to write and sync its log")
	})
	inject("fill-disk")
	c.must(c.diagnosis(2, "--skip certificates", "0.0% of its disk free"))
}

func TestCLIOnSecuredNode(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	c, dir := commandLine{t, []string{StartStandalone(t).Addr}}, filepath.Join(t.TempDir(), "security")
	const skip = " --skip " + machineChecks
	for _, options := range []string{"--client app", "--finish --force"} {
		c.must(c.diagnosis(1, skip, "without authentication"))
		if r := c.try("", "cluster secure "+options, "--dir", dir); r.code != 0 {
			t.Fatalf("%+v", r)
		}
	}
	as := func(user string) string { return " --command-config " + filepath.Join(dir, user+".java.properties") }
	c.must(c.diagnosis(0, as("admin")+skip))
	c.must(c.diagnosis(3, as("app")+skip, "not authorized"))
	c.run("topic create private" + as("admin"))
	c.pipe("secret\n", "topic produce private"+as("admin"))
	c.prints("[]\n", "topic list -o json"+as("app"))
	c.fails(1, "TOPIC_AUTHORIZATION_FAILED", "topic consume private --to-end"+as("app"))
	c.run("acl add --principal User:app --operation read --topic private" + as("admin"))
	c.prints("secret\n", "topic consume private --to-end"+as("app"))
	c.run("topic describe private" + as("app"))
	c.fails(1, "GROUP_AUTHORIZATION_FAILED", "topic consume private --to-end --group g"+as("app"))
	c.fails(1, "TOPIC_AUTHORIZATION_FAILED", "topic delete private --yes"+as("app"))
	if r := c.try("x\n", "topic produce private"+as("app")); r.code != 1 ||
		!strings.Contains(r.stderr, "AUTHORIZATION") {
		t.Errorf("produce without permission: %+v", r)
	}
	if r := c.onTerminal("n\n", "user delete app"+as("admin")); r.code != 1 ||
		!strings.Contains(r.stdout, "cancelled") {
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
	c := commandLine{t, []string{StartStandalone(t, "--advertised-addr", l.Addr().String()).Addr}}
	c.must(c.diagnosis(2, "", "advertises "+l.Addr().String()+", which cannot be reached from here"))
}

// cliHangingTransaction needs a broker that does not verify transactional writes, which Chronik always does.
func cliHangingTransaction(c commandLine) {
	c.run("topic create stuck")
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
	cl := c.client(kgo.MaxVersions(versions))
	Eventually(c, time.Minute, "the stray write", func() error {
		resp, err := req.RequestWith(within(c.T), cl)
		c.must(err)
		return kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
	})
	c.pipe("behind\n", "topic produce stuck")
	c.prints("", "topic consume stuck --to-end")
	const remedy = "transaction abort --topic stuck --partition 0 --start-offset 0"
	c.must(c.diagnosis(2, "--skip "+machineChecks, remedy))
	c.run(remedy + " --yes")
	c.prints("behind\n", "topic consume stuck --from-beginning --max 1")
	c.must(c.diagnosis(0, "--skip "+machineChecks))
}
