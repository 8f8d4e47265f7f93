package api

import (
	"crypto/sha256"
	"strings"

	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/extension"
	"chronik/protocol/kerror"
)

// recordFile records the digest of an applied cluster file. Even a dry run is sent to the metadata leader, since this node's
// metadata may be stale.
func recordFile(c *Call, r *admincall.RecordFileRequest, reply respond[admincall.RecordFileResponse]) {
	if len(r.Digest) != 2*sha256.Size || strings.Trim(r.Digest, "0123456789abcdef") != "" {
		reply(nil, extension.Errorf(kerror.InvalidRequest, "invalid digest; use SHA-256 in lowercase hexadecimal"))
		return
	}
	// The leader may run a release that does not know the command.
	if err := c.Image().Require(cluster.Level6, "recording an applied file"); err != nil {
		reply(nil, extension.ErrorFor(kerror.UnsupportedVersion, err.Error()))
		return
	}
	var before message.FileRecorded
	file := cluster.AppliedFile{Digest: r.Digest, AtStart: r.AtStart}
	c.propose(message.CmdRecordFile, file, r.DryRun, commandPatience, &before, func(code kerror.Code, text string) {
		reply(&admincall.RecordFileResponse{Applied: before.Applied, New: before.New}, extension.ErrorFor(code, text))
	})
}
