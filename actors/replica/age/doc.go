// Package age gives an age to records without a timestamp, for retention, local retention and compaction.
//
// A record is old only after it has been in the log for a whole period.
package age
