// Package message holds all messages that actors send each other, in one file per receiver. Replies are
// beside their requests. disk.go also has what the disk actors report to others, and peer.go what links take.
//
// Requests are named verb and noun (AppendBatch), replies end in Reply and have a Reason, and facts are in the
// past tense (LeadershipChanged). Disk actors reply with facts, too (WriteDone, ColdRead). A message never
// changes after it was sent. ReplyTo in a request says who gets the reply, which carries the request's token.
// The types of a call between nodes (peerlink.Call) need neither ReplyTo nor Reason.
package message
