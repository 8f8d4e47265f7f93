package main

var deadLetterTests = []string{"-count=1 ./actors/share/...", "-count=1 -run DeadLetter ./actors/actortest"}

// deadLetterMutants lose dead letters, or write them where they do not belong.
var deadLetterMutants = []mutant{
	{"DLQ", "a new leader waits for a member before it writes dead letters", "actors/share/resume.go",
		"if s.state(k).archiving() {", "if s.state(k) == nil {", deadLetterTests},
	{"DLQ", "a topic gets dead letters without opting in", "actors/share/deadletter/letters.go",
		"if !cfg.DeadLetters {", "if false {", deadLetterTests},
	{"DLQ", "stale metadata discards dead letters", "actors/share/deadletter/writer.go",
		"if !current || ", "if ", deadLetterTests},
	{"DLQ", "retention drops dead letters that wait", "actors/share/window/window.go",
		"stays := r.State == Archiving || ", "stays := ", deadLetterTests},
}
