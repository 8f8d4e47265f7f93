package api

import (
	"time"

	"chronik/actors/message"
	"chronik/protocol/kerror"
)

// A partition whose next records are only in the object store gets room in the response once the remote reader has
// them in its cache. Until then it is like one without records: the fetch waits for it and the others together, holds
// no memory, and answers with whatever comes first. Downloads continue for the next fetch.

// remoteState is the state of a partition's download, as last reported by the remote reader.
type remoteState uint8

const (
	notRemote remoteState = iota
	remotePending
	remoteThrottled
	remoteReady
	// remoteFailed does not end the wait, since clients retry without a pause.
	remoteFailed
)

// awaitRemote starts the download for a partition. If the fetch is parked, it also waits for it.
func (f *fetchCall) awaitRemote(p *fetchPart) {
	wait := time.Duration(0)
	if f.parked {
		wait = f.deadline - f.Monotonic() + grace
	}
	p.token = askWithin(f.Call, wait+Patience, f.Client.Node.RemoteReader, func(r message.ReplyTo) any {
		return &message.AwaitRemote{ReplyTo: r, Range: *p.reply.Remote, Wait: wait}
	}, func(r *message.RemoteReady, ok bool) {
		p.token, p.remote = 0, remoteStateOf(r, ok)
		// As in Apache Kafka, the broker's maximum wait replaces the client's, unless the download is throttled.
		if (p.remote == remotePending || p.remote == remoteFailed) && !f.parked && !f.downloads {
			f.downloads, f.deadline = true, f.Monotonic()+f.Config().RemoteFetch.MaxWait
		}
		f.settled(p)
	})
}

func remoteStateOf(r *message.RemoteReady, ok bool) remoteState {
	switch {
	case !ok, r.Err != nil:
		return remoteFailed
	case r.Ready:
		return remoteReady
	case r.Throttled:
		return remoteThrottled
	}
	return remotePending
}

// reportRemoteErrors gives a retriable error to the partitions whose downloads have failed.
func (f *fetchCall) reportRemoteErrors() {
	for _, p := range f.parts {
		if p.remote == remoteFailed {
			p.code = kerror.KafkaStorageError
		}
	}
}
