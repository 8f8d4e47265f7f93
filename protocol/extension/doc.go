// Package extension carries Chronik's admin calls in tagged fields of Kafka requests, so that they use the port, login
// and quotas of any other request. It defines the Call type, the wire formats and the client function, Do. Package
// admincall defines the calls, and package api serves them.
//
// New calls use the carrier Shared. Those in released.go exist because released clients and nodes speak them.
//
// # Invariants
//
//  1. A broker that does not know a carrier's tag changes nothing, and the client gets an Error.
//  2. A released carrier keeps its API, tag and encoding. JSON fields may be added, and error messages may change.
//  3. A call is accepted only under the tag of its own carrier. Where calls share a request type, the name is read
//     from the body, so the call that is authorized is the one that runs.
//  4. Unknown JSON fields are ignored. An option that an older node must not ignore needs a new call.
package extension
