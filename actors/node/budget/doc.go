// Package budget divides a node's memory among the things that clients can make it hold. It imports nothing
// of the project and reads nothing from the system: the server finds the memory limit and hands it to the
// broker, so a simulation behaves the same on every machine.
//
// The shares add up to 37/64 of the memory. A quarter is for committed records that wait for segments
// (actors.Backlog), a sixteenth for those kept for followers, and up to a thirty-second for the web console. Copies of
// segments read up to a sixty-fourth ahead in each direction. The rest is headroom for the garbage collector and
// the runtime.
//
// Dead letters take up to a sixty-fourth from the headroom while they are under way, and parallel requests to the
// object store up to a thirty-second. A schema registry that is in use takes up to three thirty-seconds.
// Schema validation takes up to a thirty-second, and what its workers need for one record each. A REST proxy
// that is in use takes up to a sixteenth, and one request.
//
// # Invariants
//
//  1. A budget decides only whether something new is admitted. Stored data always loads, and applying a
//     committed record never consults a budget: nodes with different budgets keep identical replicas.
//  2. A budget does not change while the node runs.
//  3. No user can take all of a Pool, or of a Reserve.
package budget
