package main

import (
	"context"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/cmd/credentials"
	"chronik/protocol"
	"chronik/protocol/provision"
)

var errNotAllowed = errors.New("the node refuses the request: it enforces ACLs already, or runs an older release")

// permanentError is an error that waiting does not cure.
type permanentError struct{ error }

func (e permanentError) Unwrap() error { return e.error }

// secureNode is a node as `cluster secure` last saw it.
type secureNode struct {
	provision.Status
	addr string
}

// survey is the state of all members.
type survey struct {
	nodes []*secureNode // by id
	down  []int32       // members that the cluster does not reach
}

// reached returns how many nodes have had a step.
func (v *survey) reached(step provision.Step) (count int) {
	for _, n := range v.nodes {
		if n.Reached(step) {
			count++
		}
	}
	return count
}

func (v *survey) addrs() (out []string) {
	for _, n := range v.nodes {
		out = append(out, n.addr)
	}
	return out
}

func secureClient(c credentials.Credentials, addr string) (*kgo.Client, error) {
	return kgo.NewClient(append(c.KafkaOptions(nodePatience), kgo.SeedBrokers(addr), kgo.ClientID(provision.ClientID))...)
}

// exchange sends one request on a new connection.
func (s *securer) exchange(c credentials.Credentials, addr string, req kmsg.Request) (kmsg.Response, error) {
	cl, err := secureClient(c, addr)
	if err != nil {
		return nil, err
	}
	defer cl.Close()
	ctx, cancel := s.call()
	defer cancel()
	resp, err := cl.SeedBrokers()[0].Request(ctx, req)
	if r, ok := resp.(*kmsg.AlterUserSCRAMCredentialsResponse); ok && err == nil && r.UnknownTags.Len() == 0 {
		return nil, permanentError{errNotAllowed}
	}
	if errors.Is(err, kerr.SaslAuthenticationFailed) {
		return nil, permanentError{fmt.Errorf("%q cannot log in with the password in %s: %w", c.User,
			s.dir.file(c.User+".password"), err)}
	}
	if _, ok := errors.AsType[x509.UnknownAuthorityError](err); ok {
		return nil, fmt.Errorf("%w; if the cluster's CA was replaced, use --export-ca, and --recover with a new --dir", err)
	}
	return resp, err
}

// request reaches a node in plaintext until the cluster is known to be secured, and otherwise as the administrator.
func (s *securer) request(addr string, req kmsg.Request) (resp kmsg.Response, err error) {
	p := s.dir.progress
	if !p.Enabled {
		if resp, err = s.exchange(credentials.Credentials{}, addr, req); err == nil || p.Administrator == "" {
			return resp, err
		}
	}
	admin, secureErr := s.dir.login(p.Administrator)
	if secureErr == nil {
		resp, secureErr = s.exchange(admin, addr, req)
	} else {
		secureErr = permanentError{secureErr}
	}
	switch {
	case secureErr == nil:
		return resp, s.dir.enabled()
	case p.Enabled:
		return nil, secureErr
	}
	return nil, fmt.Errorf("in plaintext: %v; as the administrator: %w", err, secureErr)
}

// step asks a node for a step, and returns its state after that.
func (s *securer) step(addr string, r provision.Request) (st provision.Status, err error) {
	b, err := json.Marshal(r)
	if err != nil {
		return st, err
	}
	req := kmsg.NewPtrAlterUserSCRAMCredentialsRequest()
	req.UnknownTags.Set(provision.Tag, b)
	resp, err := s.request(addr, req)
	if err != nil {
		return st, fmt.Errorf("%s: %w", addr, err)
	}
	b, _ = protocol.Tag(&resp.(*kmsg.AlterUserSCRAMCredentialsResponse).UnknownTags, provision.Tag)
	switch err = json.Unmarshal(b, &st); {
	case err != nil:
		return st, fmt.Errorf("%s: invalid response: %w", addr, err)
	case st.Error != "" && st.Retriable:
		return st, fmt.Errorf("%s: %s", addr, st.Error)
	case st.Error != "":
		return st, permanentError{fmt.Errorf("%s: %s", addr, st.Error)}
	}
	return st, nil
}

// addresses returns the address of each node that is up, according to the first bootstrap server that knows.
func (s *securer) addresses() (addrs map[int32]string, err error) {
	for seed := range strings.SplitSeq(s.seeds, ",") {
		req := kmsg.NewPtrMetadataRequest()
		req.Topics = []kmsg.MetadataRequestTopic{}
		var resp kmsg.Response
		if resp, err = s.request(strings.TrimSpace(seed), req); err != nil {
			continue
		}
		addrs = map[int32]string{}
		for _, b := range resp.(*kmsg.MetadataResponse).Brokers {
			addrs[b.NodeID] = net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port)))
		}
		if len(addrs) > 0 {
			return addrs, nil
		}
		err = errors.New("the node has no cluster metadata")
	}
	return nil, fmt.Errorf("cannot reach a cluster at %s: %w", s.seeds, err)
}

// survey asks every node that is up.
func (s *securer) survey() (*survey, error) {
	addrs, err := s.addresses()
	if err != nil {
		return nil, err
	}
	v, clusterID := &survey{}, s.dir.progress.ClusterID
	if s.dir.progress.Enabled {
		clusterID = "" // the CA identifies the cluster, whose id changes with a restore
	}
	for _, id := range slices.Sorted(maps.Keys(addrs)) {
		n := &secureNode{addr: addrs[id]}
		if n.Status, err = s.step(n.addr, provision.Request{Step: provision.Describe}); err != nil {
			return nil, fmt.Errorf("node %d at %w", id, err)
		}
		switch {
		case n.Node != id:
			return nil, permanentError{fmt.Errorf("node %d advertises %s, but node %d answers there", id, n.addr, n.Node)}
		case clusterID != "" && n.ClusterID != clusterID:
			return nil, permanentError{fmt.Errorf("node %d belongs to cluster %s, but %s is for cluster %s; name another --dir",
				id, n.ClusterID, s.dir.path, clusterID)}
		}
		for _, member := range n.Members {
			if addrs[member] == "" && !slices.Contains(v.down, member) {
				v.down = append(v.down, member)
			}
		}
		v.nodes, clusterID = append(v.nodes, n), n.ClusterID
	}
	return v, nil
}

// retry repeats an attempt until it succeeds, fails for good, or --timeout is over.
func (s *securer) retry(attempt func() error) error {
	ctx, cancel := context.WithTimeout(s.ctx, s.timeout)
	defer cancel()
	for {
		err := attempt()
		if _, final := errors.AsType[permanentError](err); err == nil || final {
			return err
		}
		select {
		case <-ctx.Done():
			return err
		case <-time.After(250 * time.Millisecond):
		}
	}
}

// await returns a survey of which lacking finds nothing to say.
func (s *securer) await(lacking func(*survey) error) (v *survey, err error) {
	err = s.retry(func() error {
		if v, err = s.survey(); err != nil {
			return err
		}
		return lacking(v)
	})
	return v, err
}

// allAt returns a condition for await: all members are up and linked, and have had a step.
func allAt(step provision.Step) func(*survey) error {
	return func(v *survey) error {
		if len(v.down) > 0 {
			return fmt.Errorf("node %d is down", v.down[0])
		}
		for _, n := range v.nodes {
			if !n.Settled {
				return fmt.Errorf("node %d is not in contact with all other nodes", n.Node)
			}
		}
		return upAt(step)(v)
	}
}

// upAt returns a condition for await: the nodes that are up have had a step.
func upAt(step provision.Step) func(*survey) error {
	return func(v *survey) error {
		for _, n := range v.nodes {
			if !n.Reached(step) {
				return fmt.Errorf("node %d has not completed the step %q", n.Node, step)
			}
		}
		return nil
	}
}
