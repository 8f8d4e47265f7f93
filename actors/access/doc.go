// Package access has no code. The packages below it decide who may do what on a node:
//
//	auth      who a client is: TLS, SASL, delegation tokens
//	gate      whether ACLs allow a request
//	throttle  how long a client must pause for its quotas
//	audit     the audit log, and recent denials
package access
