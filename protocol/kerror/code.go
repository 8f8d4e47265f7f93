package kerror

import "github.com/twmb/franz-go/pkg/kerr"

// Code is a Kafka error code. The zero value is None, success. Codes that are newer than this table keep
// their number, and have the name UNKNOWN_SERVER_ERROR.
type Code int16

// String returns Kafka's name of the code, e.g. NOT_LEADER_OR_FOLLOWER.
func (c Code) String() string {
	switch c {
	case None:
		return "NONE"
	case NotLeaderOrFollower:
		return "NOT_LEADER_OR_FOLLOWER" // kerr has its name from before Kafka 2.6
	}
	if e := kerr.TypedErrorForCode(int16(c)); e != nil {
		return e.Message
	}
	return "UNKNOWN_SERVER_ERROR"
}

// Text returns Kafka's default message for the code, for error_message fields without a more specific
// text. It is "" for None.
func (c Code) Text() string {
	if c == None {
		return ""
	}
	if t, ok := texts[c]; ok {
		return t
	}
	if e := kerr.TypedErrorForCode(int16(c)); e != nil {
		return e.Description
	}
	return UnknownServerError.Text()
}

// Retriable reports whether clients of Kafka 4.4 may send the same request again.
func (c Code) Retriable() bool {
	switch c {
	case BrokerNotAvailable:
		return false
	case ConcurrentTransactions, ShareSessionNotFound, InvalidShareSessionEpoch:
		return true
	}
	e := kerr.TypedErrorForCode(int16(c))
	return e != nil && e.Retriable
}

// CoordinatorMoves reports whether the code means that a coordinator is being elected, found or loaded,
// so that another attempt is likely to succeed soon.
func (c Code) CoordinatorMoves() bool {
	return c == NotCoordinator || c == CoordinatorNotAvailable || c == CoordinatorLoadInProgress
}

// Error returns the code's name. It makes a Code usable as an error.
func (c Code) Error() string { return c.String() }
