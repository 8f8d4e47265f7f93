package node

import (
	"fmt"
	"io"
	"net"
	"os"

	"chronik/actors/broker"
	"chronik/protocol/config"
	"chronik/wal/vfs"
)

// CheckFlag makes Serve check the settings instead of running a node. It is not a setting, so that no file or variable
// can keep a node from starting.
const CheckFlag = "check-config"

// check takes the steps of a start that need neither the node's ports nor the lock of its directory, and fails as they would.
func (n *server) check(w io.Writer) error {
	s := n.settings
	o, err := n.prepare(vfs.ReadOnly(vfs.OS{}))
	if err != nil {
		return refusal(err, s)
	}
	if err := checkHosts(s); err != nil {
		return refusal(err, s)
	}
	if err := checkWritable(s.DataDir); err != nil {
		return refusal(&os.PathError{Op: "write to", Path: s.DataDir, Err: err}, s)
	}
	format, err := broker.Preflight(o)
	if err != nil {
		return refusal(err, s)
	}
	if err := n.checkFiles(); err != nil {
		return err
	}
	data := "no data: the node would start empty"
	if format.ClusterID != "" {
		data = fmt.Sprintf("node %d of cluster %s", format.NodeID, format.ClusterID)
	}
	_, err = fmt.Fprintf(w, "The settings are valid.\n  Mode:          %s\n  Data:          %s (%s)\n  Settings:      %s\n",
		s.Mode, s.DataDir, data, settingsSources(s))
	return err
}

// checkHosts returns an error if the node could not listen on one of its hosts. It tries a free port of each.
func checkHosts(s *config.Settings) error {
	listeners, err := s.Listeners()
	if err != nil {
		return err
	}
	type binding struct{ flag, host string }
	bindings := []binding{{"--bind-addr", s.BindAddr}}
	for _, l := range listeners {
		bindings = append(bindings, binding{"listeners", l.Host})
	}
	if host, _, err := net.SplitHostPort(s.RaftAddr); err == nil {
		bindings = append(bindings, binding{"--raft-addr", host})
	}
	for _, b := range bindings {
		if b.host == "" || net.ParseIP(b.host).IsUnspecified() {
			continue
		}
		l, err := net.Listen("tcp", net.JoinHostPort(b.host, "0"))
		if err != nil {
			return &broker.ListenError{Flag: b.flag, Addr: b.host, Err: err}
		}
		_ = l.Close()
	}
	return nil
}
