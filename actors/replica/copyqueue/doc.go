// Package copyqueue is the actor that decides which of a node's replicas may copy segments from their leaders. A turn is
// the memory for one piece at a time, so the node's budget bounds the number of turns.
//
//   - Owns: the turns and their part of Usage.Copies; the task background.CopyTask.
//   - Receives: CopyWaits, CopyProgress, CopyStops.
//   - Sends: CopyTurn, CopyYield, CopySilence.
//
// # Invariants
//
//  1. Turns stay within Budget.Copies. Only a batch that does not fit exceeds it, while no unthrottled copy has a turn.
//  2. Large copies, throttled ones, and those from any one source each leave memory to the others (lanes.go).
//  3. While others wait, a turn ends after timeSlice. A copy that still ranks first gets the next one.
package copyqueue
