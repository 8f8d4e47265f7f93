package schemaapi

import "chronik/protocol/schema"

// ContentType is the media type of requests and responses.
const ContentType = "application/vnd.schemaregistry.v1+json"

// The limits of bodies, in bytes. Longer lists must be read in pages, with the parameters offset and limit.
const (
	MaxRequest  = 3 << 20
	MaxResponse = 16 << 20
)

// Request is a REST request, independent of its transport.
type Request struct {
	Method string `json:"method"`
	// Path is escaped, and includes the query: "/subjects/a%2Fb/versions?deleted=true".
	Path string `json:"path"`
	Body []byte `json:"body,omitempty"`
}

// Response answers a Request.
type Response struct {
	Status int    `json:"status"`
	Body   []byte `json:"body,omitempty"`
}

// Schema is a schema to register or look up, or a registered one. Only an import chooses ID and GUID.
type Schema struct {
	Subject string `json:"subject,omitempty"`
	Version int32  `json:"version,omitempty"`
	ID      int32  `json:"id,omitempty"`
	GUID    string `json:"guid,omitempty"`
	schema.Definition
	Deleted bool `json:"deleted,omitempty"`
}

// SubjectVersion identifies one version of a subject.
type SubjectVersion struct {
	Subject string `json:"subject"`
	Version int32  `json:"version"`
}

// ContextID is a schema's id in a context.
type ContextID struct {
	Context string `json:"context"`
	ID      int32  `json:"id"`
}

// Verdict is the result of a compatibility check. Messages are returned only with verbose=true. Those that do not make
// the schema incompatible begin with WarningPrefix.
type Verdict struct {
	Compatible bool     `json:"is_compatible"`
	Messages   []string `json:"messages,omitzero"`
}

// WarningPrefix marks the warnings of a Verdict.
const WarningPrefix = "warning: "

// Config is the configuration of a subject, a context or the registry. Empty fields are inherited.
type Config struct {
	// The compatibility level is in Compatibility for a PUT, and in Level for a GET.
	Compatibility schema.Level  `json:"compatibility,omitempty"`
	Level         schema.Level  `json:"compatibilityLevel,omitempty"`
	Policy        schema.Policy `json:"compatibilityPolicy,omitempty"`
	// Group names a metadata property. Only versions with the same value for it are compared.
	Group            string           `json:"compatibilityGroup,omitempty"`
	Normalize        *bool            `json:"normalize,omitempty"`
	DefaultMetadata  *schema.Metadata `json:"defaultMetadata,omitempty"`
	OverrideMetadata *schema.Metadata `json:"overrideMetadata,omitempty"`
	DefaultRuleSet   *schema.RuleSet  `json:"defaultRuleSet,omitempty"`
	OverrideRuleSet  *schema.RuleSet  `json:"overrideRuleSet,omitempty"`
	// Chronik refuses these two.
	Alias          string `json:"alias,omitempty"`
	ValidateFields bool   `json:"validateFields,omitempty"`
}

// Mode says which changes are allowed.
type Mode string

// The modes. ReadOnlyOverride also applies to subjects that have their own mode.
const (
	ReadWrite        Mode = "READWRITE"
	ReadOnly         Mode = "READONLY"
	ReadOnlyOverride Mode = "READONLY_OVERRIDE"
	Import           Mode = "IMPORT"
)

// ModeSetting is the body of /mode.
type ModeSetting struct {
	Mode Mode `json:"mode"`
}

// NextID is the body of /schemas/next-id, which only Chronik has.
type NextID struct {
	ID int64 `json:"id"`
}

// HiddenSubjects counts the subjects that the caller may not describe. Only Chronik has it.
type HiddenSubjects struct {
	Count int `json:"count"`
}
