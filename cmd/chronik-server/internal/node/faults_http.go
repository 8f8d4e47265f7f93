package node

import (
	"encoding/json"
	"fmt"
	"io"
	"mime"
	"net/http"
	"strconv"
	"time"

	"chronik/actors/faults"
	"chronik/actors/message"
)

const (
	faultsOff   = "fault injection is disabled on this node; start it with --enable-fault-injection"
	faultsReply = 5 * time.Second
)

// routeFaults serves /faults: GET lists the faults, POST adds one, DELETE removes one (/faults/ID) or
// all. If fault injection is off, the response says how to turn it on.
func (n *server) routeFaults(mux *http.ServeMux) {
	if !n.settings.FaultInjection {
		off := func(w http.ResponseWriter, _ *http.Request) { refuseHTTP(w, http.StatusForbidden, faultsOff) }
		mux.HandleFunc("/faults", off)
		mux.HandleFunc("/faults/", off)
		return
	}
	mux.HandleFunc("GET /faults", func(w http.ResponseWriter, _ *http.Request) {
		n.askKeeper(w, http.StatusOK, func(to message.ReplyTo) any { return &message.ListFaults{ReplyTo: to} })
	})
	mux.HandleFunc("POST /faults", func(w http.ResponseWriter, r *http.Request) {
		// Browsers send this type to another origin only with its consent, so no web page can inject
		// faults.
		if kind, _, _ := mime.ParseMediaType(r.Header.Get("Content-Type")); kind != "application/json" {
			refuseHTTP(w, http.StatusUnsupportedMediaType, "Content-Type must be application/json")
			return
		}
		body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, faults.MaxBody))
		if err != nil {
			refuseHTTP(w, http.StatusRequestEntityTooLarge, fmt.Sprintf("request body exceeds %d bytes",
				faults.MaxBody))
			return
		}
		f, err := faults.Parse(body)
		if err != nil {
			refuseHTTP(w, http.StatusBadRequest, err.Error())
			return
		}
		n.askKeeper(w, http.StatusCreated, func(to message.ReplyTo) any { return &message.AddFault{ReplyTo: to, Fault: f} })
	})
	mux.HandleFunc("DELETE /faults", func(w http.ResponseWriter, _ *http.Request) {
		n.askKeeper(w, http.StatusOK, func(to message.ReplyTo) any { return &message.RemoveFaults{ReplyTo: to} })
	})
	mux.HandleFunc("DELETE /faults/{id}", func(w http.ResponseWriter, r *http.Request) {
		id, err := strconv.ParseUint(r.PathValue("id"), 10, 31)
		if err != nil || id == 0 {
			refuseHTTP(w, http.StatusBadRequest, fmt.Sprintf("invalid fault id %.100q", r.PathValue("id")))
			return
		}
		n.askKeeper(w, http.StatusOK, func(to message.ReplyTo) any { return &message.RemoveFaults{ReplyTo: to, ID: int(id)} })
	})
}

// askKeeper forwards a request to the broker and writes its reply.
func (n *server) askKeeper(w http.ResponseWriter, good int, build func(message.ReplyTo) any) {
	h := n.started.Load()
	if h == nil {
		refuseHTTP(w, http.StatusServiceUnavailable, "the node is starting")
		return
	}
	reply, err := n.ask(h, build, faultsReply)
	if err != nil {
		refuseHTTP(w, http.StatusServiceUnavailable, "the broker is not responding: "+err.Error())
		return
	}
	r := reply.(*message.FaultsReply)
	switch {
	case r.Unknown && r.Why != "":
		refuseHTTP(w, http.StatusNotFound, r.Why)
	case r.Why != "":
		refuseHTTP(w, http.StatusConflict, r.Why)
	default:
		if r.Faults == nil {
			r.Faults = []message.Fault{}
		}
		answerHTTP(w, good, faults.List{Node: int32(h.NodeID), Faults: r.Faults})
	}
}

func refuseHTTP(w http.ResponseWriter, code int, why string) {
	answerHTTP(w, code, faults.Refusal{Error: why})
}

func answerHTTP(w http.ResponseWriter, code int, body any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(code)
	e := json.NewEncoder(w)
	e.SetIndent("", "  ")
	_ = e.Encode(body) // fails only if the client has disconnected
}
