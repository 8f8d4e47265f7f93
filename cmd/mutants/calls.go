package main

var callTests = []string{"-count=1 ./actors/peerlink"}

// callMutants give a call between nodes another call's answer, or none.
var callMutants = []mutant{
	{"CALL", "a call is answered on a later connection", "actors/peerlink/exchange.go",
		"if m.session == x.session {", "if true {", callTests},
	{"CALL", "a restarted node uses its tokens again", "actors/peerlink/exchange.go",
		"token: random >> 2,", "token: 0,", callTests},
	{"CALL", "a call outlasts its connection", "actors/peerlink/link.go",
		"	l.calls.Disconnect(ctx)\n	l.discard()", "	l.discard()", callTests},
	{"CALL", "an answer is taken for that of another kind of call", "actors/peerlink/exchange.go",
		"ok && w.kind == f.kind {", "ok {", callTests},
	{"CALL", "a node that is no member is served", "actors/peerlink/exchange.go",
		"case err != nil || from == 0:", "case err != nil:", callTests},
}
