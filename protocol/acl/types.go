package acl

import (
	"fmt"
	"strconv"
	"strings"
)

// ResourceType, PatternType, Operation and Permission have the numbers of Kafka's protocol. In JSON they have
// the names that Kafka's tools print.
type (
	ResourceType int8
	PatternType  int8
	Operation    int8
	Permission   int8
)

// The resource types. AnyResource is for filters.
const (
	AnyResource ResourceType = iota + 1
	Topic
	Group
	Cluster
	TransactionalID
	DelegationToken
	User
)

// The pattern types. AnyPattern and Match are for filters; Match selects the ACLs that cover a name.
const (
	AnyPattern PatternType = iota + 1
	Match
	Literal
	Prefixed
)

// The operations. AnyOperation is for filters.
const (
	AnyOperation Operation = iota + 1
	All
	Read
	Write
	Create
	Delete
	Alter
	Describe
	ClusterAction
	DescribeConfigs
	AlterConfigs
	IdempotentWrite
	CreateTokens
	DescribeTokens
	TwoPhaseCommit
)

// The permissions. AnyPermission is for filters.
const (
	AnyPermission Permission = iota + 1
	Deny
	Allow
)

const (
	// ClusterName is the name of the only resource of type Cluster.
	ClusterName = "kafka-cluster"
	// Wildcard is the literal name that covers all resources of a type, and the host that stands for all hosts.
	Wildcard = "*"
	// Everyone is the principal that stands for all principals.
	Everyone = "User:*"
)

// The names of the values, from 1 on.
var (
	resourceNames   = []string{"ANY", "TOPIC", "GROUP", "CLUSTER", "TRANSACTIONAL_ID", "DELEGATION_TOKEN", "USER"}
	patternNames    = []string{"ANY", "MATCH", "LITERAL", "PREFIXED"}
	permissionNames = []string{"ANY", "DENY", "ALLOW"}
	operationNames  = []string{"ANY", "ALL", "READ", "WRITE", "CREATE", "DELETE", "ALTER", "DESCRIBE",
		"CLUSTER_ACTION", "DESCRIBE_CONFIGS", "ALTER_CONFIGS", "IDEMPOTENT_WRITE", "CREATE_TOKENS", "DESCRIBE_TOKENS",
		"TWO_PHASE_COMMIT"}
)

func known[T ~int8](names []string, v T) bool { return v >= 1 && int(v) <= len(names) }

func nameOf[T ~int8](names []string, v T) string {
	if !known(names, v) {
		return "UNKNOWN(" + strconv.Itoa(int(v)) + ")"
	}
	return names[v-1]
}

// parse ignores case, underscores and hyphens, so that DescribeConfigs and describe-configs are accepted too.
func parse[T ~int8](what string, names []string, text []byte, v *T) error {
	stripSeparators := func(s string) string { return strings.ReplaceAll(strings.ReplaceAll(s, "_", ""), "-", "") }
	want := stripSeparators(string(text))
	for i, name := range names {
		if strings.EqualFold(stripSeparators(name), want) {
			*v = T(i + 1)
			return nil
		}
	}
	return fmt.Errorf("unknown %s %q; use one of %s", what, text, strings.ToLower(strings.Join(names[1:], ", ")))
}

func (t ResourceType) String() string { return nameOf(resourceNames, t) }
func (t PatternType) String() string  { return nameOf(patternNames, t) }
func (o Operation) String() string    { return nameOf(operationNames, o) }
func (p Permission) String() string   { return nameOf(permissionNames, p) }

// MarshalText implements encoding.TextMarshaler.
func (t ResourceType) MarshalText() ([]byte, error) { return []byte(t.String()), nil }

// MarshalText implements encoding.TextMarshaler.
func (t PatternType) MarshalText() ([]byte, error) { return []byte(t.String()), nil }

// MarshalText implements encoding.TextMarshaler.
func (o Operation) MarshalText() ([]byte, error) { return []byte(o.String()), nil }

// MarshalText implements encoding.TextMarshaler.
func (p Permission) MarshalText() ([]byte, error) { return []byte(p.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (t *ResourceType) UnmarshalText(b []byte) error {
	return parse("resource type", resourceNames, b, t)
}

// UnmarshalText implements encoding.TextUnmarshaler.
func (t *PatternType) UnmarshalText(b []byte) error { return parse("pattern type", patternNames, b, t) }

// UnmarshalText implements encoding.TextUnmarshaler.
func (o *Operation) UnmarshalText(b []byte) error { return parse("operation", operationNames, b, o) }

// UnmarshalText implements encoding.TextUnmarshaler.
func (p *Permission) UnmarshalText(b []byte) error { return parse("permission", permissionNames, b, p) }

// Implies reports whether allowing o also allows other.
func (o Operation) Implies(other Operation) bool {
	switch {
	case o == other, o == All:
		return true
	case other == Describe:
		return o == Read || o == Write || o == Delete || o == Alter
	}
	return other == DescribeConfigs && o == AlterConfigs
}

// Operations returns the operations that apply to a type of resource.
func (t ResourceType) Operations() []Operation {
	switch t {
	case Topic:
		return []Operation{Read, Write, Create, Delete, Alter, Describe, DescribeConfigs, AlterConfigs}
	case Group:
		return []Operation{Read, Delete, Describe, DescribeConfigs, AlterConfigs}
	case Cluster:
		return []Operation{Create, Alter, Describe, ClusterAction, DescribeConfigs, AlterConfigs, IdempotentWrite}
	case TransactionalID:
		return []Operation{Write, Describe, TwoPhaseCommit}
	case DelegationToken:
		return []Operation{Describe}
	case User:
		return []Operation{CreateTokens, DescribeTokens}
	}
	return nil
}
