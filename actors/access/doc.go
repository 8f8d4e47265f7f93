// Package access has no code. The packages below it decide who may do what on a node:
//
//	auth      who a client is: TLS, SASL, delegation tokens
//	ticket    the logins of the console and the Iceberg catalog
//	gate      whether ACLs allow a request
//	throttle  how long a client must pause for its quotas
//	audit     the audit log, and recent denials
package access
