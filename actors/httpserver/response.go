package httpserver

import (
	"encoding/json"
	"net/http"

	"chronik/actors/faults"
)

// Refuse answers with an error in JSON.
func Refuse(w http.ResponseWriter, code int, why string) {
	answerHTTP(w, code, faults.Refusal{Error: why})
}

func answerHTTP(w http.ResponseWriter, code int, body any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(code)
	e := json.NewEncoder(w)
	e.SetIndent("", "  ")
	_ = e.Encode(body) // fails only if the client has disconnected
}
