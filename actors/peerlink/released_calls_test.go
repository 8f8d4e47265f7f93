package peerlink

import (
	"encoding/json"
	"reflect"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/node/health"
	"chronik/actors/node/replicaload"
	"chronik/protocol/extension"
	"chronik/protocol/iceberg"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/protocol/provision"
)

// TestReleasedCalls has the frames that the releases send and expect.
func TestReleasedCalls(t *testing.T) {
	const released = cluster.Level7
	tested := []row{
		enveloped(t, Health, "health", `{}`, extension.None{}, health.Report{NodeID: 2}),
		enveloped(t, Secure, "secure", `{"Step":"x"}`, provision.Request{Step: "x"}, provision.Status{Node: 2}),
		enveloped(t, Backup, "backup", `{"Op":"list"}`, message.BackupRequest{Op: "list"}, admincall.BackupTask{ID: 3}),
		enveloped(t, ClusterLinks, "links", `{"Name":"poll","Body":[1]}`,
			message.LinkCall{Name: "poll", Body: []byte(`[1]`)}, json.RawMessage(`[2]`)),
		enveloped(t, TablesDue, "tables-due", `[[7,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0]]`, []kafka.TopicID{{7}}, extension.None{}),
		enveloped(t, WriteTable, "write-table", `{"Topic":[7,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0],"Generation":1,"Version":2,`+
			`"Schema":{"type":"struct","schema-id":3,"fields":[{"id":1,"name":"a","required":false,"type":"long"}]}}`,
			TableWrite{Topic: kafka.TopicID{7}, Generation: 1, Version: 2, Schema: iceberg.Schema{ID: 3,
				Fields: []iceberg.Field{{ID: 1, Name: "a", Type: iceberg.Type{Kind: iceberg.Long}}}}},
			TableWritten{Backlog: true}),
		enveloped(t, FlushTables, "flush-tables", `[[7,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0]]`, []kafka.TopicID{{7}}, extension.None{}),
		enveloped(t, LogBounds, "log-bounds", `{"Group":7,"Pause":true}`, BoundsRequest{Group: 7, Pause: true}, cluster.LogBounds{End: 9}),
		enveloped(t, DrainTables, "drain-tables", `{"Topics":[[7,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0]],"Wait":5}`,
			TableDrain{Topics: []kafka.TopicID{{7}}, Wait: 5}, []message.TopicLogs{{PausedUntil: 9}}),
		enveloped(t, StalledTables, "stalled-tables", `{}`, extension.None{}, []kafka.TopicID{{7}}),
		enveloped(t, RunTableTask, "run-table-task",
			`{"Op":"erase","Topic":[7,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0],"Request":{"topic":"t","id":"","generation":0,"task":3}}`,
			TableTask{Op: "erase", Topic: kafka.TopicID{7}, Request: admincall.TableTaskRequest{Topic: "t", Task: 3}},
			admincall.TableTask{Rows: 2}),
		enveloped(t, TableColumns, "table-columns", `[7,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0]`, kafka.TopicID{7}, []admincall.Column{{Name: "a"}}),
		enveloped(t, LacksObject, "lacks-object", `"key"`, "key", true),
		enveloped(t, ClientRequest, "client-request", `{"Principal":"User:a","Host":"::1","Frame":"YWJj"}`,
			ProxiedRequest{Principal: "User:a", Host: "::1", Frame: []byte("abc")}, []byte("d")),
		enveloped(t, TopicInUse, "topic-in-use", `"t"`, "t", true),
		enveloped(t, ExpiringRows, "expiring-rows", `{"Topic":[7,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0],"Retention":5}`,
			TableRetention{Topic: kafka.TopicID{7}, Retention: 5}, 3),
		enveloped(t, AutopilotStatus, "autopilot", `null`, extension.None{}, message.AutopilotStatus{Leader: 2}),
		enveloped(t, AutopilotPartitions, "autopilot", `{"from":0}`,
			message.PartitionPageRequest{}, message.PartitionPage{Next: 9}),
		roundTrip(t, DescribeReplica, 7, &message.DescribeReplicaReply{Reason: 6, HighWatermark: 10, LogStart: 2},
			`16 {"Token":1,"Group":7}`, `17 {"Token":1,"Reason":6,"HighWatermark":10,"LogStart":2}`),
		roundTrip(t, DescribeLog, 7, &message.ReplicaLog{Replica: 2, Term: 3, Voters: []uint64{2}},
			`16 {"Token":1,"Group":7,"Log":true}`, `17 {"Token":1,"Reason":0,"HighWatermark":0,"LogStart":0,`+
				`"Log":{"Replica":2,"Term":3,"Last":{"Index":0,"Term":0},"Voters":[2]}}`),
		roundTrip(t, Forward, message.ForwardMeta{From: 1, ID: 1, Kind: "k", Body: []byte(`{}`)},
			message.ForwardMetaReply{ID: 1, Body: []byte(`[]`), Index: 4},
			`8 {"From":1,"ID":1,"Kind":"k","Body":{},"ValidateOnly":false}`,
			`9 {"ID":1,"Reason":0,"Message":"","Body":[],"Index":4}`),
		roundTrip(t, VerifyTransaction, &message.VerifyTransaction{ID: "x", Producer: 9, Topic: "t", Add: true}, 48,
			`14 {"Token":1,"Verify":{"ID":"x","Producer":9,"Epoch":0,"Topic":"t","Index":0,"Add":true}}`,
			`14 {"Token":1,"Answer":true,"Reason":48}`),
		roundTrip(t, WriteMarker, &message.WriteMarker{Group: 7, Producer: 9, Commit: true}, kerror.None,
			`14 {"Token":1,"Marker":{"Group":7,"Producer":9,"Epoch":0,"CoordinatorEpoch":0,"Version":0,"Commit":true}}`,
			`14 {"Token":1,"Answer":true}`),
		roundTrip(t, ShareState, &message.ShareCall{Key: message.ShareKey{Group: "g", Index: 3},
			Request: &kmsg.DeleteShareGroupStateRequest{GroupID: "g"}}, kmsg.Response(&kmsg.DeleteShareGroupStateResponse{}),
			`15 {"Token":1,"Key":{"Group":"g","Topic":[0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0],"Index":3},`+
				`"API":86,"Body":"AmcBAA=="}`,
			`15 {"Token":1,"Answer":true,"API":86,"Body":"AQA="}`),
		roundTrip(t, ShareEnd, 7, message.ListOffsetsReply{Offset: 1000},
			`15 {"Token":1,"End":7}`, `15 {"Token":1,"Answer":true,"Offset":1000}`),
		roundTrip(t, DeadLetters, message.DeadLetterBatch{To: 7, Raw: []byte("abc")}, 6,
			`15 {"Token":1,"Body":"YWJj","DeadLetters":7}`, `15 {"Token":1,"Answer":true,"Reason":6,"DeadLetters":7}`),
		roundTrip(t, SchemaQuery,
			message.PeerRegistry{Token: 1, Revision: []byte(`{"epoch":3}`), Query: []byte(`{"path":"/"}`), Body: []byte("a\n")},
			message.PeerRegistry{Token: 1, Revision: []byte(`{"epoch":3}`), Result: []byte(`{"status":200}`), Body: []byte("b")},
			`22 {"token":1,"revision":{"epoch":3},"query":{"path":"/"}}`+"\na\n",
			`22 {"token":1,"revision":{"epoch":3},"result":{"status":200}}`+"\nb"),
		roundTrip(t, PollLoads, replicaload.Poll{ID: replicaload.PollID{Term: 3, Seq: 1}},
			&replicaload.Report{ID: replicaload.PollID{Term: 3, Seq: 1}, Rows: []replicaload.Row{{Group: 7, Bytes: 9}}},
			`21 {"Poll":{"ID":{"Term":3,"Seq":1},"Have":{"Term":0,"Seq":0}}}`,
			`21 {"Report":{"ID":{"Term":3,"Seq":1},"Rows":[{"G":7,"B":9}],"Disk":{"Total":0,"Free":0}}}`),
		roundTrip(t, BackupStep, BackupStepRequest{Attempt: 5, Seq: 1, Step: "hold", Hold: 8}, &BackupStepResult{Held: 4},
			`18 {"Attempt":5,"Seq":1,"Step":"hold","Hold":8}`, `18 {"Attempt":5,"Seq":1,"Answer":{"Held":4}}`),
	}
	for _, r := range table {
		c := reflect.ValueOf(r).Elem()
		if c.FieldByName("Level").Int() <= int64(released) && !slices.Contains(tested, r) {
			t.Errorf("the call %s has a released feature level, but its frames are not tested", c.FieldByName("Name"))
		}
	}
}
