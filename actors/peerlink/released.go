package peerlink

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/message"
	"chronik/actors/node/replicaload"
	"chronik/actors/objectstore/restorepoint"
	"chronik/protocol/config"
	"chronik/protocol/extension"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/wal"
)

// The formats of the calls that were released before there was one for all. They must not change.

type describe struct {
	Token uint64      `json:"Token"`
	Group wal.GroupID `json:"Group"`
	Log   bool        `json:"Log,omitempty"`

	Call *message.ControllerRequest `json:"Call,omitempty"`
}

type described struct {
	Token         uint64       `json:"Token"`
	Reason        kerror.Code  `json:"Reason"`
	HighWatermark kafka.Offset `json:"HighWatermark"`
	LogStart      kafka.Offset `json:"LogStart"`

	Log    *message.ReplicaLog       `json:"Log,omitempty"`
	Result *message.ControllerResult `json:"Result,omitempty"`
}

var describeReplicaFormat = frames[wal.GroupID, *message.DescribeReplicaReply, describe, described]{
	kind: kindDescribe, answerKind: kindDescribed,
	is:    func(q *describe) bool { return q.Call == nil && !q.Log },
	ask:   func(token uint64, g wal.GroupID) *describe { return &describe{Token: token, Group: g} },
	asked: func(q *describe) (wal.GroupID, error) { return q.Group, nil },
	answer: func(token uint64, _ wal.GroupID, r *message.DescribeReplicaReply, err *extension.Error) *described {
		if err != nil {
			return &described{Token: token, Reason: err.Code}
		}
		return &described{Token: token, Reason: r.Reason, HighWatermark: r.HighWatermark, LogStart: r.LogStart}
	},
	answered: func(a *described) (*message.DescribeReplicaReply, *extension.Error) {
		return &message.DescribeReplicaReply{Reason: a.Reason, HighWatermark: a.HighWatermark, LogStart: a.LogStart}, nil
	},
}

var describeLogFormat = frames[wal.GroupID, *message.ReplicaLog, describe, described]{
	kind: kindDescribe, answerKind: kindDescribed,
	is:    func(q *describe) bool { return q.Call == nil && q.Log },
	ask:   func(token uint64, g wal.GroupID) *describe { return &describe{Token: token, Group: g, Log: true} },
	asked: func(q *describe) (wal.GroupID, error) { return q.Group, nil },
	answer: func(token uint64, _ wal.GroupID, log *message.ReplicaLog, err *extension.Error) *described {
		if err != nil { // the election would take any answer for a replica without a log
			return nil
		}
		return &described{Token: token, Log: log}
	},
	answered: func(a *described) (*message.ReplicaLog, *extension.Error) { return a.Log, nil },
}

// withoutBody is an envelope whose request is null.
func withoutBody[Resp any](name string) frames[extension.None, Resp, describe, described] {
	f, null := envelope[extension.None, Resp](name), envelope[*extension.None, Resp](name)
	f.is = func(q *describe) bool { return null.is(q) && string(q.Call.Body) == "null" }
	f.ask = func(token uint64, _ extension.None) *describe { return null.ask(token, nil) }
	return f
}

var forwardFormat = frames[message.ForwardMeta, message.ForwardMetaReply, message.ForwardMeta, message.ForwardMetaReply]{
	kind: kindForward, answerKind: kindForwardReply,
	is: func(*message.ForwardMeta) bool { return true },
	ask: func(token uint64, q message.ForwardMeta) *message.ForwardMeta {
		q.ID = token
		return &q
	},
	asked: func(q *message.ForwardMeta) (message.ForwardMeta, error) { return *q, nil },
	answer: func(token uint64, _ message.ForwardMeta, r message.ForwardMetaReply,
		err *extension.Error) *message.ForwardMetaReply {
		if err != nil { // NotController would make the caller send a command again that may have been carried out
			r.Reason, r.Message = kerror.RequestTimedOut, err.Message
		}
		r.ID = token
		return &r
	},
	answered: func(a *message.ForwardMetaReply) (message.ForwardMetaReply, *extension.Error) { return *a, nil },
}

var verifyFormat = transactionFormat(func(q *message.PeerTransaction) **message.VerifyTransaction { return &q.Verify })

var markerFormat = transactionFormat(func(q *message.PeerTransaction) **message.WriteMarker { return &q.Marker })

// transactionFormat returns the format of the call whose request is in a field.
func transactionFormat[T any](field func(*message.PeerTransaction) **T) format[*T, kerror.Code] {
	type frame = message.PeerTransaction
	return frames[*T, kerror.Code, frame, frame]{kind: kindTransaction, answerKind: kindTransaction,
		is: func(q *frame) bool { return *field(q) != nil },
		ask: func(token uint64, req *T) *frame {
			q := &frame{Token: token}
			*field(q) = req
			return q
		},
		asked: func(q *frame) (*T, error) { return *field(q), nil },
		answer: func(token uint64, _ *T, code kerror.Code, err *extension.Error) *frame {
			if err != nil {
				code = kerror.CoordinatorNotAvailable
			}
			return &frame{Token: token, Answer: true, Reason: code}
		},
		answered: func(a *frame) (kerror.Code, *extension.Error) { return a.Reason, nil },
	}
}

type shareFrame = message.PeerShare

var shareStateFormat = frames[*message.ShareCall, kmsg.Response, shareFrame, shareFrame]{
	kind: kindShare, answerKind: kindShare,
	is: func(q *shareFrame) bool { return q.Key != nil },
	ask: func(token uint64, c *message.ShareCall) *shareFrame {
		r := c.Request
		return &shareFrame{Token: token, Key: &c.Key, API: r.Key(), Version: r.GetVersion(), Body: r.AppendTo(nil)}
	},
	asked: func(q *shareFrame) (*message.ShareCall, error) {
		r := kmsg.RequestForKey(q.API)
		if r == nil {
			return nil, errMalformed
		}
		r.SetVersion(q.Version)
		return &message.ShareCall{Key: *q.Key, Request: r}, r.ReadFrom(q.Body)
	},
	answer: func(token uint64, _ *message.ShareCall, r kmsg.Response, err *extension.Error) *shareFrame {
		if err != nil {
			return nil
		}
		return &shareFrame{Token: token, Answer: true, API: r.Key(), Version: r.GetVersion(), Body: r.AppendTo(nil)}
	},
	answered: func(a *shareFrame) (kmsg.Response, *extension.Error) {
		r := kmsg.ResponseForKey(a.API)
		if r == nil {
			return nil, errBadAnswer
		}
		r.SetVersion(a.Version)
		if r.ReadFrom(a.Body) != nil {
			return nil, errBadAnswer
		}
		return r, nil
	},
}

var shareEndFormat = frames[wal.GroupID, message.ListOffsetsReply, shareFrame, shareFrame]{
	kind: kindShare, answerKind: kindShare,
	is:    func(q *shareFrame) bool { return q.End != 0 },
	ask:   func(token uint64, g wal.GroupID) *shareFrame { return &shareFrame{Token: token, End: g} },
	asked: func(q *shareFrame) (wal.GroupID, error) { return q.End, nil },
	answer: func(token uint64, _ wal.GroupID, r message.ListOffsetsReply, err *extension.Error) *shareFrame {
		if err != nil {
			r.Offset, r.Reason = kafka.NoOffset, kerror.CoordinatorNotAvailable
		}
		return &shareFrame{Token: token, Answer: true, Offset: int64(r.Offset), Reason: r.Reason}
	},
	answered: func(a *shareFrame) (message.ListOffsetsReply, *extension.Error) {
		return message.ListOffsetsReply{Offset: kafka.Offset(a.Offset), Reason: a.Reason}, nil
	},
}

var deadLettersFormat = frames[message.DeadLetterBatch, kerror.Code, shareFrame, shareFrame]{
	kind: kindShare, answerKind: kindShare,
	is: func(q *shareFrame) bool { return q.DeadLetters != 0 },
	ask: func(token uint64, b message.DeadLetterBatch) *shareFrame {
		return &shareFrame{Token: token, DeadLetters: b.To, Body: b.Raw}
	},
	asked: func(q *shareFrame) (message.DeadLetterBatch, error) {
		return message.DeadLetterBatch{To: q.DeadLetters, Raw: q.Body}, nil
	},
	answer: func(token uint64, b message.DeadLetterBatch, code kerror.Code, err *extension.Error) *shareFrame {
		if err != nil {
			code = err.Code
		}
		return &shareFrame{Token: token, Answer: true, DeadLetters: b.To, Reason: code}
	},
	answered: func(a *shareFrame) (kerror.Code, *extension.Error) { return a.Reason, nil },
}

type registryFrame = message.PeerRegistry

var registryFormat = frames[registryFrame, registryFrame, registryFrame, registryFrame]{
	kind: kindRegistry, answerKind: kindRegistry,
	is: func(q *registryFrame) bool { return q.Query != nil },
	ask: func(token uint64, q registryFrame) *registryFrame {
		q.Token = token
		return &q
	},
	asked: func(q *registryFrame) (registryFrame, error) { return *q, nil },
	answer: func(token uint64, _, a registryFrame, err *extension.Error) *registryFrame {
		if err != nil {
			return nil
		}
		a.Token = token
		return &a
	},
	answered: func(a *registryFrame) (registryFrame, *extension.Error) { return *a, nil },
}

type pollFrame struct {
	Poll   *replicaload.Poll   `json:"Poll,omitempty"`
	Report *replicaload.Report `json:"Report,omitempty"`
}

// pollFormat puts the token into the poll's id, which the report repeats.
var pollFormat = frames[replicaload.Poll, *replicaload.Report, pollFrame, pollFrame]{
	kind: kindAutopilot, answerKind: kindAutopilot,
	is: func(q *pollFrame) bool { return q.Poll != nil },
	ask: func(token uint64, p replicaload.Poll) *pollFrame {
		p.ID.Seq = token
		return &pollFrame{Poll: &p}
	},
	asked: func(q *pollFrame) (replicaload.Poll, error) { return *q.Poll, nil },
	answer: func(_ uint64, _ replicaload.Poll, r *replicaload.Report, err *extension.Error) *pollFrame {
		if err != nil {
			return nil
		}
		return &pollFrame{Report: r}
	},
	answered: func(a *pollFrame) (*replicaload.Report, *extension.Error) { return a.Report, nil },
}

// BackupStepRequest is what the coordinator of a restore point asks of a node. Package backup defines the steps.
type BackupStepRequest struct {
	Attempt uint64 `json:"Attempt"`
	// Seq and Answer belong to the format, which uses this type in both directions.
	Seq    int               `json:"Seq"`
	Step   string            `json:"Step,omitempty"`
	Answer *BackupStepResult `json:"Answer,omitempty"`

	Point  string              `json:"Point,omitempty"`
	Groups []wal.GroupID       `json:"Groups,omitempty"`
	Hold   time.Duration       `json:"Hold,omitempty"`
	Base   []restorepoint.Blob `json:"Base,omitempty"` // parts to build on; later rows replace earlier ones
	// Partial lets a capture or an upload go on without the partitions that fail. It needs feature level 4.
	Partial bool `json:"Partial,omitempty"`
	// Lost is message.Capture.Lost by the name of the partition. Older releases ignore it.
	Lost map[string][]int64 `json:"Lost,omitempty"`
}

// BackupStepResult is the outcome of a step.
type BackupStepResult struct {
	Error string `json:"Error,omitempty"`
	// Of the first step, from a broker to a dedicated controller.
	Config *config.Recorded `json:"Config,omitempty"`
	// Of the release.
	Held       time.Duration      `json:"Held,omitempty"`
	Committing []kafka.ProducerID `json:"Committing,omitempty"`
	// Of the upload. After an Error, Part has the partitions that succeeded.
	Running    bool               `json:"Running,omitempty"`
	Part       *restorepoint.Blob `json:"Part,omitempty"`
	Partitions int                `json:"Partitions,omitempty"`
	Bytes      int64              `json:"Bytes,omitempty"`
	Uploaded   int64              `json:"Uploaded,omitempty"`
	// Failed says why partitions have no row, if the upload was Partial.
	Failed map[wal.GroupID]string `json:"Failed,omitempty"`
}

var backupStepFormat = frames[BackupStepRequest, *BackupStepResult, BackupStepRequest, BackupStepRequest]{
	kind: kindBackup, answerKind: kindBackup,
	is: func(*BackupStepRequest) bool { return true },
	ask: func(token uint64, r BackupStepRequest) *BackupStepRequest {
		r.Seq = int(token)
		return &r
	},
	asked: func(q *BackupStepRequest) (BackupStepRequest, error) { return *q, nil },
	answer: func(token uint64, q BackupStepRequest, r *BackupStepResult, err *extension.Error) *BackupStepRequest {
		if err != nil {
			r = &BackupStepResult{Error: err.Message}
		}
		return &BackupStepRequest{Attempt: q.Attempt, Seq: int(token), Answer: r}
	},
	answered: func(a *BackupStepRequest) (*BackupStepResult, *extension.Error) { return a.Answer, nil },
}
