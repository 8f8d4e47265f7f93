package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/protocol/kerror"
)

// alterReplicaLogDirs answers AlterReplicaLogDirs 1-2. A node has a single log directory, so a replica is
// already there, and any other directory is unknown.
func alterReplicaLogDirs(c *Call) {
	req := c.Request.(*kmsg.AlterReplicaLogDirsRequest)
	resp := kmsg.NewPtrAlterReplicaLogDirsResponse()
	im := c.Image()
	at := map[string]int{}
	for i := range req.Dirs {
		for _, rt := range req.Dirs[i].Topics {
			n, ok := at[rt.Topic]
			if !ok {
				n = len(resp.Topics)
				at[rt.Topic] = n
				x := kmsg.NewAlterReplicaLogDirsResponseTopic()
				x.Topic = rt.Topic
				resp.Topics = append(resp.Topics, x)
			}
			for _, p := range rt.Partitions {
				x := kmsg.NewAlterReplicaLogDirsResponseTopicPartition()
				x.Partition = p
				code := kerror.None
				switch t := im.Topics[rt.Topic]; {
				case req.Dirs[i].Dir != c.Client.Node.DataDir:
					code = kerror.LogDirNotFound
				case c.Client.Node.Config().Cordoned:
					code = kerror.InvalidReplicaAssignment
				case t == nil || t.Partition(p) == nil:
					code = kerror.UnknownTopicOrPartition
				case c.View().Replica(t.Partition(p).Group) == nil:
					code = kerror.NotLeaderOrFollower
				}
				x.ErrorCode = int16(code)
				resp.Topics[n].Partitions = append(resp.Topics[n].Partitions, x)
			}
		}
	}
	c.Reply(resp)
}
