package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/urfave/cli/v2"

	"chronik/cmd/chronik-server/internal/term"
	"chronik/protocol"
	"chronik/protocol/provision"
)

func (o *operator) logOutUser(c *cli.Context) error {
	out := struct {
		Name        string `json:"name"`
		Connections int    `json:"connections"`
	}{Name: c.Args().First()}
	if err := o.declare(fmt.Sprintf("close the connections of user %q", out.Name)); err != nil {
		return err
	}
	up, err := o.observedNodes("User:" + out.Name)
	if err != nil {
		return err
	}
	missed := map[int32]error{}
	for _, node := range up {
		st, err := o.logOutOn(node, out.Name)
		if st.LoggedOut != nil {
			out.Connections += *st.LoggedOut
		}
		if err != nil {
			missed[node] = err
		}
		for _, member := range st.Members {
			if !slices.Contains(up, member) {
				missed[member] = errors.New("it is down or cut off")
			}
		}
	}
	if c.String("output") == "json" {
		err = term.WriteJSONLine(o.out, out)
	} else {
		_, err = fmt.Fprintf(o.out, "closed %s of user %q\n", term.Plural(out.Connections, "connection"), out.Name)
	}
	for _, node := range slices.Sorted(maps.Keys(missed)) {
		err = errors.Join(err, fmt.Errorf("node %d may still serve the user: %w", node, missed[node]))
	}
	return err
}

func (o *operator) logOutOn(node int32, user string) (st provision.Status, err error) {
	body, err := json.Marshal(provision.Request{Step: provision.LogOut, User: user})
	if err != nil {
		return st, err
	}
	req := kmsg.NewPtrAlterUserSCRAMCredentialsRequest()
	req.UnknownTags.Set(provision.Tag, body)
	ctx, cancel := o.call()
	defer cancel()
	resp, err := o.cl.Broker(int(node)).RetriableRequest(ctx, req)
	if err != nil {
		return st, err
	}
	body, _ = protocol.Tag(&resp.(*kmsg.AlterUserSCRAMCredentialsResponse).UnknownTags, provision.Tag)
	switch {
	case json.Unmarshal(body, &st) != nil:
		err = errors.New("refused; this needs Alter on the cluster")
	case st.LoggedOut == nil && !st.Retriable:
		err = errors.New("it runs an older release; upgrade or restart it")
	case st.Error != "":
		err = errors.New(st.Error)
	}
	return st, err
}
