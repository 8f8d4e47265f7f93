// Package producerid is the actor that hands out producer ids. It gets them in blocks from the metadata
// log, and gives out the ids of a block from memory.
//
//   - Owns: the rest of this node's block, and the requests that wait for the next one.
//   - Receives: AllocateProducerID.
//   - Sends: MetaCommand (allocate-producers), AllocateProducerIDReply.
//
// # Invariants
//
//  1. No node ever gives out an id that was given out before. A block belongs to the node that asked for
//     it; what is left of it when the node stops is lost.
//  2. Only one block is requested at a time, and at most maxWaiting requests wait for it.
package producerid
