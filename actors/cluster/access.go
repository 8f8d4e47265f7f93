package cluster

import (
	"time"

	"chronik/protocol/acl"
	"chronik/protocol/quota"
)

// Access is the part of the image that says what clients may do. It is replaced as a whole, so its address
// identifies a version.
type Access struct {
	ACLs *acl.Set
	// Observed holds the principals whose requests are recorded instead of refused, with the end of each observation in
	// Unix milliseconds. acl.Everyone stands for all.
	Observed map[string]int64
	Quotas   quota.Set
	Tokens   map[string]*Token // by id
	// Members maps users to their groups, and needs feature level 6. Like ACLs, memberships outlast the deletion of a
	// user, who may have other logins.
	Members acl.Members
}

var noAccess = &Access{}

// Rules returns the image's ACLs and quotas, never nil.
func (im *Image) Rules() *Access {
	if im.Access == nil {
		return noAccess
	}
	return im.Access
}

// Observation returns the end of the observation that includes a principal at a time, or 0 if there is none.
func (a *Access) Observation(principal string, now time.Time) int64 {
	for _, p := range [...]string{principal, acl.Everyone} {
		if until := a.Observed[p]; until > now.UnixMilli() {
			return until
		}
	}
	return 0
}

// Confirm records that the published image has everything that was committed at a monotonic time. Only the
// metadata actor calls it.
func (v *View) Confirm(at time.Duration) { v.confirmed.Store(max(v.confirmed.Load(), int64(at)+1)) }

// Fresh reports whether the image is known to have everything that was committed up to maxAge before now, a
// monotonic time. An image that was never confirmed is not fresh. One confirmation is enough if maxAge is
// negative, or if no other node exists that could commit anything.
func (v *View) Fresh(now, maxAge time.Duration) bool {
	at := time.Duration(v.confirmed.Load())
	return at > 0 && (maxAge < 0 || now-at <= maxAge || len(v.image.Load().Nodes) == 1)
}
