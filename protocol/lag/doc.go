// Package lag defines consumer lag, for the metrics, the commands and the console.
//
// Invariants:
//
//  1. A partition's lag is the number of retained offsets from the committed one to the high watermark.
//  2. A total covers the existing partitions in which the group has an offset. It is Unknown if the lag of any of
//     them is, or if there are none.
//  3. Offsets that retention has deleted are no lag. Retention counts them.
package lag
