package actortest

import (
	"fmt"
	"time"

	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/protocol/iceberg/datafile"
)

// TableTaskFor returns the request for a repair, or for erasing some keys.
func TableTaskFor(c *Cluster, t *cluster.Table, keys ...string) admincall.TableTaskRequest {
	req := admincall.TableTaskRequest{Topic: t.Name, ID: t.ID().String(), Generation: t.Generation, Task: 1 + c.Rand.Int64N(1<<62)}
	req.TextKeys = len(keys) > 0
	for _, key := range keys {
		digest := datafile.DigestKey([]byte(key))
		req.Digests = append(req.Digests, digest[:]...)
	}
	return req
}

// RunTableTask repeats a request until its task has finished, or gives up with an Error.
func RunTableTask(c *Cluster, client *Client, call *admincall.TableTaskCall, req admincall.TableTaskRequest) admincall.TableTask {
	for end := c.Now + 3*time.Minute; ; c.RunFor(300 * time.Millisecond) {
		status, err := AwaitCall(client, call, req)
		if status.Finished {
			return status
		}
		if c.Now > end || c.Violation != nil {
			return admincall.TableTask{Error: fmt.Sprintf("unfinished: %+v, %v, %v", status, err, c.Violation)}
		}
	}
}
