package httpserver

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"

	"chronik/actors"
	"chronik/actors/access/gate"
	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/actors/httpserver/ticket"
	"chronik/actors/node/budget"
	"chronik/actors/objectstore"
	"chronik/protocol/acl"
	"chronik/protocol/iceberg"
	"chronik/protocol/must"
)

const (
	// Concurrent table loads share loadMemory bytes; the last load admitted may exceed it. Each reserves at least
	// usualMetadata, which also leaves most of the object store's Table lane to the table writers.
	loadMemory    = 16 << 20
	usualMetadata = 2 << 20
)

var describeTopic, readTopic = gate.On(acl.Topic, acl.Describe), gate.On(acl.Topic, acl.Read)

// catalog serves the reading part of Iceberg's REST API.
type catalog struct {
	node     *actors.Node
	loads    budget.Pool
	sessions *ticket.Store
	issuing  sync.Mutex // so that concurrent logins of a user share a session
}

func newCatalog(node *actors.Node) *catalog {
	return &catalog{node: node, sessions: ticket.NewStore(node)}
}

type catalogHandler func(*catalog, http.ResponseWriter, *http.Request) *catalogError

// catalogEndpoints are named as in the specification. Clients call only those that the config lists.
var catalogEndpoints = []struct {
	name   string
	handle catalogHandler
}{
	{"GET /v1/{prefix}/namespaces", (*catalog).listNamespaces},
	{"GET /v1/{prefix}/namespaces/{namespace}", (*catalog).loadNamespace},
	{"HEAD /v1/{prefix}/namespaces/{namespace}", (*catalog).namespaceExists},
	{"GET /v1/{prefix}/namespaces/{namespace}/tables", (*catalog).listTables},
	{"GET /v1/{prefix}/namespaces/{namespace}/tables/{table}", (*catalog).loadTable},
	{"HEAD /v1/{prefix}/namespaces/{namespace}/tables/{table}", (*catalog).tableExists},
}

func catalogService() Service {
	return Service{Paths: []string{admincall.CatalogPath, admincall.CatalogPath + "/"}, Access: PerResource, Queued: true,
		Needs: []gate.Permission{describeTopic, readTopic}, Routes: catalogRoutes, Refusal: refuseCatalog,
		Credentials: func(n *Server, w http.ResponseWriter, r *http.Request) bool {
			err := n.catalog.Load().translateCredentials(w, r)
			err.write(w, r)
			return err == nil
		}}
}

func catalogRoutes(n *Server) Routes {
	routes := Routes{}
	add := func(pattern string, handle catalogHandler) {
		routes[pattern] = func(w http.ResponseWriter, r *http.Request) { handle(n.catalog.Load(), w, r).write(w, r) }
	}
	for _, e := range catalogEndpoints {
		add(strings.Replace(e.name, "/v1/{prefix}", admincall.CatalogPath+"/v1", 1), e.handle)
	}
	add("GET "+admincall.CatalogPath+"/v1/config", (*catalog).config)
	add("POST "+tokensPath, (*catalog).issueToken)
	add(admincall.CatalogPath, (*catalog).unknown)
	add(admincall.CatalogPath+"/", (*catalog).unknown)
	return routes
}

func (*catalog) config(w http.ResponseWriter, _ *http.Request) *catalogError {
	var config struct {
		Defaults  struct{} `json:"defaults"`
		Overrides struct{} `json:"overrides"`
		Endpoints []string `json:"endpoints"`
	}
	for _, e := range catalogEndpoints {
		config.Endpoints = append(config.Endpoints, e.name)
	}
	answerHTTP(w, http.StatusOK, config)
	return nil
}

func (*catalog) unknown(_ http.ResponseWriter, r *http.Request) *catalogError {
	if r.Method != http.MethodGet && r.Method != http.MethodHead {
		return catalogErrorf(http.StatusForbidden, "this catalog is read-only; to add rows, produce records to the topic")
	}
	return catalogErrorf(http.StatusNotFound, "no such endpoint; give an Iceberg client the catalog URI that ends in %s",
		admincall.CatalogPath)
}

func checkNamespace(name string) *catalogError {
	if name == admincall.CatalogNamespace {
		return nil
	}
	return &catalogError{Code: http.StatusNotFound, Type: "NoSuchNamespaceException",
		Message: fmt.Sprintf("namespace %.255q does not exist; all tables are in %q", name, admincall.CatalogNamespace)}
}

func (*catalog) listNamespaces(w http.ResponseWriter, r *http.Request) *catalogError {
	namespaces := [][]string{{admincall.CatalogNamespace}}
	if parent := r.URL.Query().Get("parent"); parent != "" {
		if err := checkNamespace(parent); err != nil {
			return err
		}
		namespaces = [][]string{}
	}
	answerHTTP(w, http.StatusOK, map[string][][]string{"namespaces": namespaces})
	return nil
}

func (*catalog) loadNamespace(w http.ResponseWriter, r *http.Request) *catalogError {
	if err := checkNamespace(r.PathValue("namespace")); err != nil {
		return err
	}
	answerHTTP(w, http.StatusOK, struct {
		Namespace  []string `json:"namespace"`
		Properties struct{} `json:"properties"`
	}{Namespace: []string{admincall.CatalogNamespace}})
	return nil
}

func (*catalog) namespaceExists(w http.ResponseWriter, r *http.Request) *catalogError {
	if err := checkNamespace(r.PathValue("namespace")); err != nil {
		return err
	}
	w.WriteHeader(http.StatusNoContent)
	return nil
}

// image returns metadata with every commit that another node may have shown. If the node cannot catch up, current is
// false: its tables are then stale but consistent, and it may lack some.
func (c *catalog) image() (_ *cluster.Image, current bool) {
	current = !c.sessions.CutOff() && c.sessions.CatchUp()
	return c.node.View.Image(), current
}

var errCatalogStale = catalogErrorf(http.StatusServiceUnavailable, "%v", ticket.ErrNoQuorum)

func (c *catalog) listTables(w http.ResponseWriter, r *http.Request) *catalogError {
	if err := checkNamespace(r.PathValue("namespace")); err != nil {
		return err
	}
	type identifier struct {
		Namespace []string `json:"namespace"`
		Name      string   `json:"name"`
	}
	im, current := c.image()
	found, namespace := []identifier{}, []string{admincall.CatalogNamespace}
	for name, topic := range im.TopicsByTableName() {
		if im.Tables[topic.StoredAs()].Version == 0 {
			continue
		}
		if visible, err := CallerOf(r).Visible(describeTopic, topic.Name); err != nil {
			return catalogErrorf(StatusOf(err), "%v", err)
		} else if visible {
			found = append(found, identifier{namespace, name})
		}
	}
	if len(found) == 0 && !current {
		return errCatalogStale
	}
	slices.SortFunc(found, func(a, b identifier) int { return strings.Compare(a.Name, b.Name) })
	answerHTTP(w, http.StatusOK, map[string][]identifier{"identifiers": found})
	return nil
}

// findTable returns the table that a request names, if the caller has a permission on its topic.
func (c *catalog) findTable(r *http.Request, need gate.Permission) (*cluster.Table, *catalogError) {
	namespace := r.PathValue("namespace")
	name := r.PathValue("table")
	caller := CallerOf(r)
	// An unknown namespace gets this error too: only then does Spark resolve topics.orders.files as a metadata table.
	absent := &catalogError{Code: http.StatusNotFound, Type: "NoSuchTableException",
		Message: fmt.Sprintf("table %.255q does not exist in namespace %.255q; see `table list`", name, namespace)}
	if namespace != admincall.CatalogNamespace || len(name) > 255 {
		return nil, absent
	}
	im, current := c.image()
	topic := im.TopicsByTableName()[name]
	if topic != nil {
		name = topic.Name
	}
	denied := caller.Authorize(need, name)
	visible, err := denied == nil, denied
	if errors.Is(denied, gate.ErrDenied) {
		visible, err = caller.Visible(describeTopic, name)
	}
	var table *cluster.Table
	if topic != nil && visible {
		table = im.Tables[topic.StoredAs()]
	}
	switch exists := table != nil && table.Version > 0; {
	case err != nil:
		return nil, catalogErrorf(StatusOf(err), "%v", err)
	case !exists && !current:
		return nil, errCatalogStale
	case !exists:
		return nil, absent
	case denied != nil:
		return nil, catalogErrorf(http.StatusForbidden, "%v", denied)
	}
	return table, nil
}

func (c *catalog) tableExists(w http.ResponseWriter, r *http.Request) *catalogError {
	if _, err := c.findTable(r, describeTopic); err != nil {
		return err
	}
	w.WriteHeader(http.StatusNoContent)
	return nil
}

func (c *catalog) loadTable(w http.ResponseWriter, r *http.Request) *catalogError {
	table, refusal := c.findTable(r, readTopic)
	if refusal != nil {
		return refusal
	}
	store := c.node.Env.Tables
	if store == nil {
		return catalogErrorf(http.StatusServiceUnavailable, "this node has no --object-store; use another node's catalog")
	}
	key, user := table.Dir()+table.Metadata, CallerOf(r).Subject.Principal
	location := store.TableURL() + "/" + key
	send := func(limit int64) error {
		if !poll(r.Context(), queueTimeout, func() bool { return c.loads.Overdraw(user, limit, loadMemory) }) {
			return errTooManyLoads
		}
		metadata, err := getObject(r.Context(), store, key, limit)
		size := int64(len(metadata))
		c.loads.Add(user, size-limit)
		defer c.loads.Add(user, -size)
		if err != nil {
			return err
		}
		return writeTable(w, location, metadata)
	}
	err := send(usualMetadata)
	if errors.Is(err, objectstore.ErrRange) {
		err = send(iceberg.MaxFileSize)
	}
	switch {
	case err == nil:
		return nil
	case objectstore.Retriable(err), errors.Is(err, errTooManyLoads):
		return catalogErrorf(http.StatusServiceUnavailable, "cannot read %s now: %v", location, err)
	}
	return catalogErrorf(http.StatusInternalServerError, "cannot read %s: %v; see `cluster doctor`", location, err)
}

var errTooManyLoads = errors.New("too many tables are being loaded; try again")

// getObject runs a Get as a job, which is canceled when ctx ends.
func getObject(ctx context.Context, store *objectstore.Client, key string, limit int64) (data []byte, err error) {
	done := make(chan struct{})
	cancel := store.Go(objectstore.Table, func(ctx context.Context) {
		defer close(done)
		data, err = store.Get(ctx, key, limit)
	})
	defer context.AfterFunc(ctx, cancel)()
	<-done
	return data, err
}

// writeTable answers with a metadata file as it is stored. After an error it has written nothing.
func writeTable(w http.ResponseWriter, location string, metadata []byte) error {
	if !bytes.HasPrefix(metadata, []byte("{")) || !json.Valid(metadata) {
		return errors.New("the file is corrupt")
	}
	w.Header().Set("Content-Type", "application/json")
	// These fail only if the client has disconnected.
	_, _ = fmt.Fprintf(w, `{"metadata-location":%s,"config":{},"metadata":`, must.JSON(location))
	_, _ = w.Write(metadata)
	_, _ = w.Write([]byte("}\n"))
	return nil
}

// catalogError is the specification's ErrorModel.
type catalogError struct {
	Message string `json:"message"`
	Type    string `json:"type"`
	Code    int    `json:"code"`
}

// errorTypes maps an HTTP status to its Iceberg error type and its OAuth error code.
var errorTypes = map[int]struct{ iceberg, oauth string }{
	http.StatusBadRequest:          {"BadRequestException", "invalid_request"},
	http.StatusUnauthorized:        {"NotAuthorizedException", "invalid_client"},
	http.StatusForbidden:           {"ForbiddenException", "unauthorized_client"},
	http.StatusNotFound:            {"NotFoundException", "invalid_request"},
	http.StatusInternalServerError: {"InternalServerError", "server_error"},
	http.StatusServiceUnavailable:  {"ServiceUnavailableException", "temporarily_unavailable"},
}

func catalogErrorf(status int, format string, args ...any) *catalogError {
	return &catalogError{Code: status, Type: errorTypes[status].iceberg, Message: fmt.Sprintf(format, args...)}
}

// write answers a request, unless e is nil.
func (e *catalogError) write(w http.ResponseWriter, r *http.Request) {
	if e == nil {
		return
	}
	if e.Code == http.StatusServiceUnavailable {
		w.Header().Set("Retry-After", "1") // without it, Iceberg's Java client does not repeat a POST
	}
	if r.URL.Path == tokensPath {
		answerHTTP(w, e.Code, map[string]string{"error": errorTypes[e.Code].oauth, "error_description": e.Message})
		return
	}
	answerHTTP(w, e.Code, map[string]*catalogError{"error": e})
}

func refuseCatalog(w http.ResponseWriter, r *http.Request, status int, why string) {
	catalogErrorf(status, "%s", why).write(w, r)
}
