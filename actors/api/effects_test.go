package api

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/access/audit"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol"
	"chronik/protocol/kerror"
)

func TestEveryChangeIsAudited(t *testing.T) {
	t.Parallel()
	changes := regexp.MustCompile(`Alter|Create|Delete|Elect|Expire|Initialize|Renew|Unregister|Update|Voter|Write`)
	for _, row := range registry {
		if e := row.effect; e == nil || (changes.MatchString(row.Key.Name()) && e != commands && e.list == nil) {
			t.Errorf("%s is not audited", row.Key.Name())
		}
	}
}

// auditTrail keeps a line for each event.
type auditTrail []string

func (*auditTrail) Writes() bool { return true }

func (a *auditTrail) Record(e audit.Event) bool {
	resource := ""
	if e.Resource != 0 {
		resource = e.Resource.String()
	}
	line := fmt.Sprintln(e.Kind, e.Principal, e.Action, resource, e.Name, e.Detail, e.Rule.Principal, e.Outcome)
	*a = append(*a, strings.Join(strings.Fields(line), " "))
	return true
}

// auditExample is a request in JSON, and the pattern of its audit line. The JSON also serves as the response, unless
// that has another shape. Error 44 is POLICY_VIOLATION.
type auditExample struct{ request, response, line string }

func auditExamples() map[kmsg.Key]auditExample {
	const (
		partition  = `"Partitions":[{"Partition":1,"Offset":5,"StartOffset":5,"ErrorCode":44}]`
		byName     = `"Topics":[{"Topic":"t",` + partition + `}]`
		byID       = `"Topics":[{"TopicID":[7],` + partition + `}]`
		byIndex    = `"Topics":[{"Topic":"t","Partitions":[1]}]`
		someVoter  = `{"VoterID":2,"VoterDirectoryID":[1]}`
		someConfig = `{"Resources":[{"ResourceType":"TOPIC","ResourceName":"t",
			"Configs":[{"Name":"retention.ms","Value":"5"}]}]}`
		someACL = `{"ResourceType":"TOPIC","ResourceName":"t","ResourcePatternType":"LITERAL","Principal":"User:b",
			"Host":"*","Operation":"READ","PermissionType":"ALLOW"}`
	)
	return map[kmsg.Key]auditExample{
		kmsg.DeleteRecords: {`{` + byName + `}`, "", "delete-records TOPIC t partition=1 offset=5"},
		kmsg.ElectLeaders: {`{"ElectionType":1,` + byIndex + `}`, `{` + byName + `}`,
			"elect-leader TOPIC t partition=1 unclean=true"},
		kmsg.AlterReplicaLogDirs: {`{"Dirs":[{` + byIndex + `}]}`, `{` + byName + `}`,
			"alter-log-dir TOPIC t partition=1"},
		kmsg.WriteTxnMarkers: {`{"Markers":[{"ProducerID":3,` + byIndex + `}]}`, `{"Markers":[{` + byName + `}]}`,
			"end-transaction TOPIC t partition=1 producer=3 commit=false"},
		kmsg.DeleteGroups: {`{"Groups":["g"]}`, `{"Groups":[{"Group":"g","ErrorCode":44}]}`,
			"delete-group GROUP g"},
		kmsg.LeaveGroup: {`{"Group":"g","Members":[{"InstanceID":"i","ErrorCode":44}]}`, "",
			"remove-member GROUP g member=i"},
		kmsg.OffsetCommit: {`{"Group":"g","Generation":-1,` + byID + `}`, "",
			"set-offset GROUP g topic=t partition=1 offset=5"},
		kmsg.OffsetDelete: {`{"Group":"g",` + byName + `}`, "",
			"delete-offset GROUP g topic=t partition=1"},
		kmsg.AlterShareGroupOffsets: {`{"GroupID":"g",` + byName + `}`, "",
			"set-share-offset GROUP g topic=t partition=1 offset=5"},
		kmsg.DeleteShareGroupOffsets: {`{"GroupID":"g","Topics":[{"Topic":"t","ErrorCode":44}]}`, "",
			"delete-share-offsets GROUP g topic=t"},
		kmsg.InitializeShareGroupState: {`{"GroupID":"g",` + byID + `}`, "",
			"initialize-share-state GROUP g topic=t partition=1 offset=5"},
		kmsg.WriteShareGroupState: {`{"GroupID":"g",` + byID + `}`, "",
			"write-share-state GROUP g topic=t partition=1 offset=5"},
		kmsg.DeleteShareGroupState: {`{"GroupID":"g",` + byID + `}`, "",
			"delete-share-state GROUP g topic=t partition=1"},
		kmsg.StreamsGroupTopologyDescriptionUpdate: {`{"Group":"g","TopologyEpoch":2,"ErrorCode":44}`, "",
			"set-topology-description GROUP g epoch=2"},
		kmsg.CreateTopics: {`{"Topics":[{"Topic":"n"}]}`, "", "create-topic TOPIC n"},
		kmsg.DeleteTopics: {`{"Topics":[{"Topic":"t"}]}`, "", "delete-topic TOPIC t"},
		kmsg.CreatePartitions: {`{"Topics":[{"Topic":"t","Count":3}]}`, "",
			"create-partitions TOPIC t count=3"},
		kmsg.AlterConfigs:              {someConfig, "", "alter-configs TOPIC t replace all: set retention.ms"},
		kmsg.IncrementalAlterConfigs:   {someConfig, "", "alter-configs TOPIC t set retention.ms"},
		kmsg.AlterPartitionAssignments: {`{` + byName + `}`, "", "reassign TOPIC t"},
		kmsg.CreateACLs:                {`{"Creations":[` + someACL + `]}`, "", "create-acl User:b"},
		kmsg.DeleteACLs:                {`{"Filters":[` + someACL + `]}`, "", "delete-acl .*User:b.*"},
		kmsg.AlterClientQuotas: {`{"Entries":[{"Entity":[{"Type":"user","Name":"bob"}],
		"Ops":[{"Key":"producer_byte_rate","Value":5}]}]}`, "",
			"alter-quota .*bob.*producer_byte_rate:5.*"},
		kmsg.AlterUserSCRAMCredentials: {`{"Deletions":[{"Name":"b","Mechanism":1}]}`, "",
			"delete-credential USER User:b SCRAM-SHA-256"},
		kmsg.CreateDelegationToken: {`{}`, "", "create-token DELEGATION_TOKEN owner=User:a"},
		kmsg.RenewDelegationToken:  {`{}`, "", "set-token-expiry DELEGATION_TOKEN expiry=-1"},
		kmsg.ExpireDelegationToken: {`{"ExpiryPeriodMillis":-1}`, "", "delete-token DELEGATION_TOKEN"},
		kmsg.UpdateFeatures:        {`{"FeatureUpdates":[{"Feature":"f"}]}`, "", "update-features .*Name:f.*"},
		kmsg.UnregisterBroker:      {`{"BrokerID":2}`, "", "unregister .*Node:2.*"},
		kmsg.UnregisterController:  {`{"ControllerID":2}`, "", "unregister .*Node:2.*"},
		kmsg.AddRaftVoter:          {someVoter, "", "set-voter .*Node:2.*Votes:true.*"},
		kmsg.RemoveRaftVoter:       {someVoter, "", "set-voter .*Node:2.*Votes:false.*"},
	}
}

// TestAuditLines: each request that changes something is written once, also if its client does not wait.
func TestAuditLines(t *testing.T) {
	t.Parallel()
	examples := auditExamples()
	for _, row := range registry {
		if row.effect == reads || row.effect == routine {
			continue
		}
		t.Run(row.Key.Name(), func(t *testing.T) {
			x, ok := examples[row.Key]
			if !ok {
				t.Fatal("add this API to auditExamples")
			}
			for _, outcome := range []string{kerror.PolicyViolation.String(), unknownOutcome} {
				want := regexp.MustCompile("^change User:a " + x.line + " " + outcome + "$")
				if got := x.serve(t, *row, outcome != unknownOutcome); len(got) != 1 || !want.MatchString(got[0]) {
					t.Errorf("got %q, want %v", got, want)
				}
			}
		})
	}
}

// serve sends the request as a super user, has it refused if the client waits, and closes the connection.
func (x auditExample) serve(t *testing.T, row Row, waits bool) (trail auditTrail) {
	d := newGatedDesk(t)
	access, im := &d.Node.Config().Access, d.Node.View.Image()
	access.Policy.SuperUsers, access.Tokens.Secret = []string{"User:a"}, "secret"
	im.Levels, im.Nodes[2].ControllerOnly = map[string]int16{cluster.ChronikVersion: int16(cluster.Level4)}, true
	d.Node.Env.NewRand = func() *rand.Rand { return rand.New(rand.NewPCG(1, 2)) }
	d.Node.SetMetadata(d.Self())
	d.client.Principal, d.client.gate.Log = "User:a", &trail
	req := row.Key.Request()
	req.SetVersion(row.Max)
	if err := json.Unmarshal([]byte(x.request), req); err != nil {
		t.Fatal(err)
	}
	if row.effect != commands {
		row.handle = func(*Call) {} // the test answers in place of replicas and coordinators
	}
	c := NewCall(d.client, d, protocol.Header{Key: req.Key(), Version: row.Max}, req, NewBuffer(nil), d.Now())
	row.Serve(c)
	if row.Key == kmsg.UnregisterController { // it begins with a barrier
		answer(d, func(_ *message.MetaCommand, to message.Answered) any { return &message.MetaCommandReply{Answered: to} })
	}
	switch {
	case !waits:
	case row.effect == commands:
		answer(d, func(_ *message.MetaCommand, to message.Answered) any {
			return &message.MetaCommandReply{Answered: to, Reason: kerror.PolicyViolation}
		})
	default:
		resp := req.ResponseKind()
		if err := json.Unmarshal([]byte(cmp.Or(x.response, x.request)), resp); err != nil {
			t.Fatal(err)
		}
		c.Reply(resp)
	}
	d.client.Close(d.Send)
	return trail
}
