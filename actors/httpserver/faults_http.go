package httpserver

import (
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

// faultRoutes serves /faults: GET lists the faults, POST adds one, DELETE removes one (/faults/ID) or
// all. If fault injection is off, the response says how to turn it on.
func faultRoutes(n *Server) Routes {
	if !n.Settings.FaultInjection {
		off := func(w http.ResponseWriter, _ *http.Request) { Refuse(w, http.StatusForbidden, faultsOff) }
		return Routes{"/faults": off, "/faults/": off}
	}
	routes := Routes{}
	routes["GET /faults"] = func(w http.ResponseWriter, _ *http.Request) {
		n.askKeeper(w, http.StatusOK, func(to message.ReplyTo) any { return &message.ListFaults{ReplyTo: to} })
	}
	routes["POST /faults"] = auditFaults(func(w http.ResponseWriter, r *http.Request) {
		// Browsers send this type to another origin only with its consent, so no web page can inject
		// faults.
		if kind, _, _ := mime.ParseMediaType(r.Header.Get("Content-Type")); kind != "application/json" {
			Refuse(w, http.StatusUnsupportedMediaType, "Content-Type must be application/json")
			return
		}
		body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, faults.MaxBody))
		if err != nil {
			Refuse(w, http.StatusRequestEntityTooLarge, fmt.Sprintf("request body exceeds %d bytes",
				faults.MaxBody))
			return
		}
		f, err := faults.Parse(body)
		if err != nil {
			Refuse(w, http.StatusBadRequest, err.Error())
			return
		}
		n.askKeeper(w, http.StatusCreated, func(to message.ReplyTo) any { return &message.AddFault{ReplyTo: to, Fault: f} })
	})
	routes["DELETE /faults"] = auditFaults(func(w http.ResponseWriter, _ *http.Request) {
		n.askKeeper(w, http.StatusOK, func(to message.ReplyTo) any { return &message.RemoveFaults{ReplyTo: to} })
	})
	routes["DELETE /faults/{id}"] = auditFaults(func(w http.ResponseWriter, r *http.Request) {
		id, err := strconv.ParseUint(r.PathValue("id"), 10, 31)
		if err != nil || id == 0 {
			Refuse(w, http.StatusBadRequest, fmt.Sprintf("invalid fault id %.100q", r.PathValue("id")))
			return
		}
		n.askKeeper(w, http.StatusOK, func(to message.ReplyTo) any { return &message.RemoveFaults{ReplyTo: to, ID: int(id)} })
	})
	return routes
}

// auditFaults records an authorized request that adds or removes faults.
func auditFaults(next http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if c := CallerOf(r); c.gate != nil {
			c.Recorder().Change("alter-faults", 0, "", r.Method+" "+r.URL.Path, "authorized")
		}
		next(w, r)
	}
}

// askKeeper forwards a request to the broker and writes its reply.
func (n *Server) askKeeper(w http.ResponseWriter, good int, build func(message.ReplyTo) any) {
	h := n.started.Load()
	if h == nil {
		Refuse(w, http.StatusServiceUnavailable, "the node is starting")
		return
	}
	reply, err := h.Ask(build, faultsReply)
	if err != nil {
		Refuse(w, http.StatusServiceUnavailable, "the broker is not responding: "+err.Error())
		return
	}
	r := reply.(*message.FaultsReply)
	switch {
	case r.Unknown && r.Why != "":
		Refuse(w, http.StatusNotFound, r.Why)
	case r.Why != "":
		Refuse(w, http.StatusConflict, r.Why)
	default:
		if r.Faults == nil {
			r.Faults = []message.Fault{}
		}
		answerHTTP(w, good, faults.List{Node: int32(h.NodeID), Faults: r.Faults})
	}
}
