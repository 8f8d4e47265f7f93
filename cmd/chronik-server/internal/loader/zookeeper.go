package loader

import (
	"cmp"
	"fmt"
	"log/slog"
	"strconv"
	"strings"

	"chronik/protocol/config"
)

// retiredAddresses translates the settings that preceded listeners into options.
func (l *loader) retiredAddresses() {
	translate := func(key, option, unless string) {
		if p := l.properties[key]; p.value != "" && l.properties[unless].value == "" {
			l.imply(option, p.value, p)
		}
	}
	translate("host.name", "bind-addr", "listeners")
	translate("port", "kafka-port", "listeners")
	translate("advertised.host.name", "advertised-addr", "advertised.listeners")
	if l.rank("advertised-addr") > 0 {
		translate("advertised.port", "advertised-port", "advertised.listeners")
	}
}

// refuseZooKeeperCluster returns an error if the settings are those of one broker among several that found each
// other through ZooKeeper. Each would otherwise become a cluster of its own.
func (l *loader) refuseZooKeeperCluster() error {
	connect := l.properties["zookeeper.connect"]
	if connect.value == "" || l.s.Mode == config.RaftCluster || l.properties["controller.quorum.voters"].value != "" {
		return nil
	}
	evidence := ""
	for _, key := range []string{"default.replication.factor", "offsets.topic.replication.factor",
		"transaction.state.log.replication.factor", "min.insync.replicas", "transaction.state.log.min.isr"} {
		if n, err := strconv.Atoi(l.properties[key].value); err == nil && n > 1 {
			evidence = cmp.Or(evidence, fmt.Sprintf("%s=%d", key, n))
		}
	}
	if strings.Contains(connect.value, ",") {
		evidence = cmp.Or(evidence, "several ZooKeeper servers")
	}
	if evidence == "" {
		return nil
	}
	return fmt.Errorf("%s: these settings describe a cluster (%s), and Chronik does not use ZooKeeper. Replace "+
		"zookeeper.connect on every broker with controller.quorum.voters=ID@HOST:PORT,... listing all brokers, each "+
		"with a free port; see `chronik-server help moving-from-kafka`", connect.origin, evidence)
}

// checkZooKeeperBroker keeps an empty node with zookeeper.connect from bootstrapping its own cluster, unless it looks
// like a single broker: its id is at most 1, and offsets.topic.replication.factor is 1, which Kafka needs to serve
// groups on one broker.
func (l *loader) checkZooKeeperBroker() {
	connect := l.properties["zookeeper.connect"]
	if connect.value == "" || l.given.ExplicitMode || l.s.Mode == config.RaftCluster ||
		l.properties["controller.quorum.voters"].value != "" {
		return
	}
	const advice = "for a single broker, remove zookeeper.connect; for a cluster, replace it on every broker with " +
		"controller.quorum.voters=ID@HOST:PORT,... listing all brokers, each with a free port"
	lone := l.s.NodeID <= 1 && l.properties["offsets.topic.replication.factor"].value == "1"
	if used, _ := l.holdsData(l.s.DataDir); !used && !lone {
		l.fail("%s: cannot tell whether this broker is one of several, since Chronik does not use ZooKeeper; %s",
			connect.origin, advice)
		return
	}
	l.notice(slog.LevelWarn, "ignoring ZooKeeper; running as a single node", slog.String("setting", connect.origin),
		slog.String(config.AdviceKey, advice))
}
