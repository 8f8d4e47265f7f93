// Package stage is an actor's context without a system that runs it, for tests of one actor's logic. The
// test hands in each message itself; the stage keeps what the actor sends, and notes what would wait for
// time.
//
// Nothing happens that the test did not hand in, and timers fire only in Pass. To let an actor do more (spawn, watch), add the
// method here.
package stage
