package schemaapi

// Cause is why a record did not pass the broker's validation.
type Cause string

// The causes.
const (
	NoSchemaID     Cause = "no_id"
	UnknownSchema  Cause = "unknown_schema"
	WrongSubject   Cause = "wrong_subject"
	InvalidPayload Cause = "invalid_payload"
	OverLimit      Cause = "over_limit" // its batch exceeds a limit of validation
	Unchecked      Cause = "unchecked"  // the registry did not answer, or the node was too busy
)

// ViolationKey is what violations are grouped by within a topic.
type ViolationKey struct {
	Principal string `json:"principal"`
	ClientID  string `json:"client_id"`
	Mode      string `json:"mode"` // enforce or report
	Cause     Cause  `json:"cause"`
}

// Violation counts the records of a producer that did not pass validation.
type Violation struct {
	ViolationKey
	Records int64 `json:"records"`
	FirstMs int64 `json:"first_ms"` // Unix time
	LastMs  int64 `json:"last_ms"`
	// Host and Reason are those of the latest batch.
	Host   string `json:"host"`
	Reason string `json:"reason"`
}

// Violations lists the violations that a node has recorded for a topic since the node started.
type Violations struct {
	Mode       string      `json:"mode"` // the topic's: off, report or enforce
	SinceMs    int64       `json:"since_ms"`
	Violations []Violation `json:"violations"`
	// Unlisted counts the records of violations that were dropped for newer ones.
	Unlisted int64 `json:"unlisted_records"`
}
