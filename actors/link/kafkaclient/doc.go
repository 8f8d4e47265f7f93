// Package kafkaclient is the client with which a node talks to another cluster: Apache Kafka from 2.8 on, or Chronik.
// It uses only env.Env, so it runs in the simulation.
//
// A Client is part of its host actor's state. Sockets and timers send the host an Event, which the host runs.
//
// A broker that stops without closing its connections is left as soon as another one reports it down (silence.go).
//
// # Invariants
//
//  1. A callback runs once, inside Event.Run and never inside the call that took it. Close and Disconnect drop it.
//  2. Requests with the same target and lane are written and answered in order. When their connection fails, they all
//     fail, in order. None is written twice.
//  3. No request is written before the connection has logged in and the broker has reported the expected cluster id.
//  4. A response's size, and the memory for decoding it, are checked before they are allocated.
//  5. Errors contain no credentials.
//  6. A client without requests sets no timer, apart from finishing an examination.
package kafkaclient
