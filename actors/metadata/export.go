package metadata

import (
	"fmt"
	"maps"
	"reflect"

	pb "go.etcd.io/raft/v3/raftpb"

	"chronik/actors/cluster"
	"chronik/protocol/config"
	"chronik/wal"
)

// ClusterCA is Export's description of the CA, without which a secured cluster is restored unsecured. Restore points
// store this text.
const ClusterCA = "the CA of `cluster secure`"

// Export encodes an image for a restore point twice: whole includes the credentials, and public omits them. credentials
// describes what public omits.
func Export(im *cluster.Image) (whole, public []byte, credentials []string) {
	s := makeSnapshot(im, wal.Position{Index: im.Index}, &pb.ConfState{})
	s.Sessions = nil             // a restore must not undo a logout
	s.History = nil              // a restore begins a new history
	for i, t := range s.Tables { // their versions are in the point's catalog, since a restore must first copy the files
		s.Tables[i] = &cluster.Table{Topic: t.Topic, Name: t.Name, Home: t.Home, Former: t.Former, Generation: t.Generation, Dropping: t.Dropping}
	}
	whole = s.encode()
	count := func(n int, what string) {
		if n > 0 {
			credentials = append(credentials, fmt.Sprintf("%s (%d)", what, n))
		}
	}
	count(len(s.Users), "users")
	s.Users = nil
	s.Revocations = s.Revocations.WithoutSecrets()
	if s.Access != nil {
		count(len(s.Access.Tokens), "delegation tokens")
		s.Access.Tokens = nil
	}
	if s.Security != nil {
		credentials, s.Security = append(credentials, ClusterCA), nil
	}
	sensitive := 0
	s.BrokerConfigs = map[string]map[string]string{}
	for node, configs := range im.BrokerConfigs {
		kept := maps.Clone(configs)
		maps.DeleteFunc(kept, func(name, _ string) bool { return config.Sensitive(name) })
		s.BrokerConfigs[node], sensitive = kept, sensitive+len(configs)-len(kept)
	}
	count(sensitive, "sensitive broker configs")
	links := 0
	for i, l := range s.Links {
		s.Links[i] = l.WithoutSecrets()
		if !reflect.DeepEqual(l, s.Links[i]) {
			links++
		}
	}
	count(links, "credentials of cluster links")
	return whole, s.encode(), credentials
}
