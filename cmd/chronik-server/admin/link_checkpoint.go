package admin

import (
	"encoding/json"
	"errors"
	"fmt"
	"sync"

	"chronik/protocol/kafka"
	"chronik/protocol/must"
)

const verifyCheckpointFormat = "chronik-link-verify-1"

// VerifyCheckpoint is the progress of Verify. Partitions are identified by their topic's storage id, so a mirror that was
// copied again is verified again. The zero value is empty, and it is safe for concurrent use.
type VerifyCheckpoint struct {
	mu   sync.Mutex
	file verifyCheckpointFile
}

type verifyCheckpointFile struct {
	Format     string                    `json:"format"`
	Partitions map[string]verifiedPrefix `json:"partitions"`
}

// verifiedPrefix says that a partition equals its source below To; with ByKey, apart from compaction.
type verifiedPrefix struct {
	To    int64 `json:"to"`
	ByKey bool  `json:"by_key,omitempty"`
}

// ParseVerifyCheckpoint reads the output of Encode.
func ParseVerifyCheckpoint(data []byte) (*VerifyCheckpoint, error) {
	c := &VerifyCheckpoint{}
	if json.Unmarshal(data, &c.file) != nil || c.file.Format != verifyCheckpointFormat {
		return nil, errors.New("it is corrupt, or no checkpoint of `link verify`")
	}
	return c, nil
}

// Encode returns the checkpoint as JSON.
func (c *VerifyCheckpoint) Encode() []byte {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.file.Format = verifyCheckpointFormat
	return must.JSON(c.file)
}

// checkpointKey returns "" if the cluster does not report storage ids. A restored cluster keeps them, but has another id.
func checkpointKey(clusterID string, storage kafka.TopicID, partition int32) string {
	if storage == (kafka.TopicID{}) {
		return ""
	}
	return fmt.Sprintf("%s/%v/%d", clusterID, storage, partition)
}

func (c *VerifyCheckpoint) get(key string) verifiedPrefix {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.file.Partitions[key]
}

func (c *VerifyCheckpoint) set(key string, p verifiedPrefix) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.file.Partitions == nil {
		c.file.Partitions = map[string]verifiedPrefix{}
	}
	if key != "" {
		c.file.Partitions[key] = p
	}
}
