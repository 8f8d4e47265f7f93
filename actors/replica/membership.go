package replica

import (
	"slices"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	pb "go.etcd.io/raft/v3/raftpb"

	"chronik/actors/message"
	"chronik/actors/raftgroup"
	"chronik/protocol/kafka"
	"chronik/wal"
)

// confAt is the group's configuration from an index on.
type confAt struct {
	index wal.Index
	conf  *pb.ConfState
}

// Conf implements raftgroup.Machine.
func (r *Replica) Conf(i wal.Index, conf *pb.ConfState) {
	r.log.confs = append(r.log.confs, confAt{i, conf})
}

// conf returns the applied configuration.
func (l *partitionLog) conf() *pb.ConfState { return l.confs[len(l.confs)-1].conf }

// confAt returns the configuration as of an applied index that is at or after the end of segments.
func (l *partitionLog) confAt(i wal.Index) *pb.ConfState {
	for k := len(l.confs) - 1; k > 0; k-- {
		if l.confs[k].index <= i {
			return l.confs[k].conf
		}
	}
	return l.confs[0].conf
}

// forgetConfs drops the configurations before the newest one that is in segments.
func (l *partitionLog) forgetConfs() {
	for len(l.confs) > 1 && l.confs[1].index <= l.flushedTo.Index {
		l.confs = l.confs[1:]
	}
}

func (r *Replica) self() wal.ReplicaID { return r.o.Self }

// tellAgain is the pause between two messages of the same kind to the metadata log.
const tellAgain = time.Second

// target is what a leader knows of where its group is to go.
type target struct {
	current    kafka.LeaderEpoch // epoch in which this node's metadata were found to be up to date
	asked      time.Time
	told       time.Time // when the metadata log was last told that the target is reached
	generation uint32    // of the partition's assignment that names the target
	reached    uint32    // generation whose target was reached when the majority was asked
	question   uint64    // token of the question to the majority; 0: none
}

// asWanted reports whether the target is still the cluster's. A node that has just started, or whose metadata
// are behind, may know a target that was reached or given up long ago. Nodes named there may have deleted
// their data, and no leader could lead the group back. Therefore the leader of the metadata log is asked once
// per term. A later change of the target comes only from what this leader reports, as long as there is no
// other; and once there is another, nothing that this one proposes gets into the log.
func (r *Replica) asWanted(ctx actor.Context) bool {
	if r.target == nil {
		r.target = &target{}
	}
	if r.target.current != r.epoch() {
		if r.now.Sub(r.target.asked) >= tellAgain {
			r.target.asked = r.now
			ctx.Send(r.o.Node.Metadata(), &message.SharedBarrier{ReplyTo: message.ReplyTo{PID: ctx.Self(), Token: uint64(r.epoch())}})
		}
		return false
	}
	ref, ok := r.o.Node.View.Image().ByGroup[r.o.Group]
	if !ok {
		return true
	}
	r.target.generation = ref.Partition.Generation
	return slices.Equal(ref.Partition.TargetVoters, r.o.Target) // if not, a TargetChanged is on its way
}

// metadataAnswered handles the response of the metadata log's leader: this node has now applied everything
// that the leader had applied when it was asked.
func (r *Replica) metadataAnswered(ctx actor.Context, m *message.MetaCommandReply) {
	if m.Caught() && r.target != nil && r.g.Leading() && m.Token == uint64(r.epoch()) {
		r.target.current = r.epoch()
		r.driveMembers(ctx)
	}
}

// driveMembers moves the group towards the target of a reassignment, normally on ticks. When the target is
// reached, it asks the majority; after that, tellReached tells the metadata log.
func (r *Replica) driveMembers(ctx actor.Context) {
	if r.o.Target == nil || !r.confirmed || r.g.Reviving() {
		return
	}
	if !r.asWanted(ctx) || !r.g.Lead(ctx, raftgroup.Members{Voters: r.o.Target}) || r.now.Sub(r.target.told) < tellAgain {
		return
	}
	r.target.told = r.now
	r.target.question, r.target.reached = r.g.ReadIndex(ctx), r.target.generation
}

// tellReached tells the metadata log that the target is reached, but only after a majority has confirmed that
// this replica still led when it saw that. A deposed leader that has not noticed could otherwise have the
// data of the group's real members deleted.
func (r *Replica) tellReached(ctx actor.Context) {
	if r.o.Target == nil || !r.asWanted(ctx) || r.target.reached != r.target.generation {
		return
	}
	ctx.Send(r.o.Node.Metadata(), &message.Reached{Group: r.o.Group, Voters: r.o.Target, Generation: r.target.generation})
}

// tickRevival carries out an unclean election of which this replica is the survivor. A copy of the lost leader's
// segments must end first: it would replace the log.
func (r *Replica) tickRevival(ctx actor.Context) {
	switch {
	case !r.g.Reviving():
	case r.copy != nil && r.copy.paused:
		r.stepCopy(ctx, r.copy.giveUp("unclean election"))
	case r.copy == nil && r.g.Revive():
		r.o.Node.Env.Log.Warn("unclean election: taking over; records that only other replicas had are lost",
			"partition", r.o.Name, "end_offset", int64(r.log.high))
	}
}

// describeLog returns what an unclean election compares.
func (r *Replica) describeLog() *message.ReplicaLog {
	n := r.g.Node()
	term, _ := n.TermAt(n.Last())
	current := max(r.g.Role().Term, r.view().minTerm) // the lost replicas may have raised theirs
	return &message.ReplicaLog{Replica: r.self(), Term: current,
		Last:    wal.Position{Index: n.Last(), Term: term},
		Leading: r.g.Leading(), Voters: r.log.conf().GetVoters(), Outgoing: r.log.conf().GetVotersOutgoing(),
		Start: r.log.end.LogStart, End: r.log.end.NextOffset}
}
