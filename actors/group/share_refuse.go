package group

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/protocol/kerror"
)

// refuseShare is refuse for the requests of share groups. It panics for all others.
func refuseShare(request kmsg.Request, code kerror.Code) kmsg.Response {
	e := int16(code)
	switch req := request.(type) {
	case *kmsg.ShareGroupHeartbeatRequest:
		r := kmsg.NewPtrShareGroupHeartbeatResponse()
		r.Version, r.ErrorCode = req.Version, e
		return r
	case *kmsg.ShareGroupDescribeRequest:
		r := kmsg.NewPtrShareGroupDescribeResponse()
		r.Version = req.Version
		for _, id := range req.GroupIDs {
			g := kmsg.NewShareGroupDescribeResponseGroup()
			g.GroupID, g.ErrorCode = id, e
			r.Groups = append(r.Groups, g)
		}
		return r
	case *kmsg.DescribeShareGroupOffsetsRequest:
		r := kmsg.NewPtrDescribeShareGroupOffsetsResponse()
		r.Version = req.Version
		for i := range req.Groups {
			g := kmsg.NewDescribeShareGroupOffsetsResponseGroup()
			if g.GroupID, g.ErrorCode = req.Groups[i].GroupID, e; e != 0 {
				g.ErrorMessage = textOf(code)
			}
			r.Groups = append(r.Groups, g)
		}
		return r
	case *kmsg.AlterShareGroupOffsetsRequest:
		r := kmsg.NewPtrAlterShareGroupOffsetsResponse()
		if r.Version, r.ErrorCode = req.Version, e; e != 0 {
			r.ErrorMessage = textOf(code)
		}
		return r
	case *kmsg.DeleteShareGroupOffsetsRequest:
		r := kmsg.NewPtrDeleteShareGroupOffsetsResponse()
		if r.Version, r.ErrorCode = req.Version, e; e != 0 {
			r.ErrorMessage = textOf(code)
		}
		return r
	}
	panic("BUG: not a request of the group coordinator")
}
