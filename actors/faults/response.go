package faults

import "chronik/actors/message"

// List is the response to every successful request.
type List struct {
	Node   int32           `json:"node" yaml:"node"`
	Faults []message.Fault `json:"faults" yaml:"faults"`
}

// Refusal is the response to a refused request.
type Refusal struct {
	Error string `json:"error"`
}
