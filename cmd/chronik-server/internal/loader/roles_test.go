package loader

import (
	"fmt"
	"testing"

	"chronik/protocol/config"
)

const (
	staticQuorum   = "controller.quorum.voters=1@a:9093,2@b:9093,3@c:9093\n"
	dynamicQuorum  = "controller.quorum.bootstrap.servers=localhost:9093\n"
	eitherRole     = "controller.listener.names=CONTROLLER\ninter.broker.listener.name=PLAINTEXT\n"
	controllerFile = eitherRole + "process.roles=controller\nnode.id=1\nlisteners=CONTROLLER://:9093\n"
	brokerFile     = eitherRole + "process.roles=broker\nnode.id=4\nlisteners=PLAINTEXT://d:9092\n"
	saslListener   = "listeners=PLAINTEXT://d:9092,SASL_PLAINTEXT://d:9094\n"
)

func TestRoles(t *testing.T) {
	type result struct {
		role                   config.Role
		raft, join             string
		peers, listeners, http int
		bootstrap              bool
	}
	for file, want := range map[string]result{
		controllerFile + staticQuorum:                            {config.ControllerOnly, "0.0.0.0:9093", "", 2, 0, 0, true},
		controllerFile + dynamicQuorum:                           {config.ControllerOnly, "0.0.0.0:9093", "", 0, 0, 0, true},
		controllerFile + "controller.quorum.voters=1@a:9093":     {config.ControllerOnly, "0.0.0.0:9093", "", 0, 0, 0, true},
		controllerFile + staticQuorum + "node.id=7\njoin=a:9093": {config.ControllerOnly, "0.0.0.0:9093", "a:9093", 0, 0, 0, false},

		brokerFile + staticQuorum:  {config.BrokerOnly, "d:13592", "", 3, 1, 13092, false},
		brokerFile + dynamicQuorum: {config.BrokerOnly, "d:13592", "localhost:9093", 0, 1, 13092, false},

		brokerFile + staticQuorum + saslListener + "cluster-secret=s": {config.BrokerOnly, "d:13592", "", 3, 2, 13092, false},
		brokerFile + staticQuorum + saslListener + "raft-addr=e:1":    {config.BrokerOnly, "e:1", "", 3, 2, 13092, false},

		// Earlier releases started these.
		brokerFile:                              {config.Combined, "", "", 0, 1, 9093, false},
		brokerFile + staticQuorum + "node.id=2": {config.Combined, "0.0.0.0:9093", "", 2, 1, 13092, true},
	} {
		s, err := Load(given(config.Standalone, "", "", file))
		if err != nil {
			t.Errorf("%q: %v", file, err)
			continue
		}
		all, _ := s.Listeners()
		if got := (result{s.Role, s.RaftAddr, s.Join, len(s.Peers), len(all), s.MetricsPort, s.Bootstrap}); got != want {
			t.Errorf("%q: %+v, want %+v", file, got, want)
		}
	}
}

func TestRolesThatAreRefused(t *testing.T) {
	const controller, broker = controllerFile + staticQuorum, brokerFile + staticQuorum
	for _, c := range []struct{ file, words string }{
		{controllerFile, "needs controller.quorum.voters"},
		{controller + "node.id=7", "does not list this node"},
		{controller + "listeners=CONTROLLER://:9093,PLAINTEXT://:9092", "serves no clients"},
		{controller + "listener.security.protocol.map=CONTROLLER:SSL", "CLUSTER_SECRET"},
		{controller + "restore-from=file:///a\nobject-store=file:///b\nrestore-brokers=0", "invalid number of brokers"},
		{broker + "listener.security.protocol.map=CONTROLLER:SSL", "CLUSTER_SECRET"},
		{broker + saslListener, "port 13592|CLUSTER_SECRET"},
		{broker + "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "CLUSTER_SECRET"},
		{broker + "listeners=PLAINTEXT://d:61500", "out of range|RAFT_ADDR"},
		{broker + "bootstrap=true", "only controllers"},
	} {
		_, err := Load(given(config.Standalone, "", "", c.file))
		wantWords(t, c.file, fmt.Sprint(err), c.words)
	}
}
