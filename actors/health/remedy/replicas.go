package remedy

// Remedies for replicas and majorities.
var (
	SetReplicas = Safe{
		Name:    "set-replicas",
		Command: "cluster set-replication-factor {TOPIC} {N}",
		When:    "A topic has too few replicas, or more than there will be nodes.",
	}
	SetAllReplicas = Safe{
		Name:    "set-all-replicas",
		Command: "cluster set-replication-factor --all {N}",
		When:    "A cluster grows from one node, or shrinks to one.",
	}
	Rebalance = Safe{
		Name:    "rebalance",
		Command: "cluster rebalance",
		When:    "A node leads far more than its share of the partitions.",
	}
	PreviewElection = Safe{
		Name:    "preview-election",
		Command: "cluster unclean-election",
		When:    "Partitions have no leader. It shows what an election would give up.",
	}
	ElectUnclean = Lossy{
		Name:    "elect-unclean",
		Command: "cluster unclean-election {PARTITION...} --accept-data-loss",
		When:    "A majority of a partition's disks is lost.",
		GivesUp: "records that the running replicas lack",
	}
	ElectAllUnclean = Lossy{
		Name:    "elect-all-unclean",
		Command: "cluster unclean-election --all --accept-data-loss",
		When:    "All partitions that the preview lists have lost a majority of their disks.",
		GivesUp: "records that the running replicas lack",
	}
	PreviewRecover = Safe{
		Name:    "preview-recover",
		Command: "recover {DIR}",
		When:    "The metadata quorum has lost its majority. It shows what a stopped node has.",
	}
	Recover = Lossy{
		Name:    "recover",
		Command: "recover {DIR} --accept-data-loss",
		When:    "A majority of the metadata voters' disks is lost.",
		GivesUp: "what its preview lists",
	}
)

var replicaRows = []Entry{SetReplicas, SetAllReplicas, Rebalance, PreviewElection, ElectUnclean, ElectAllUnclean,
	PreviewRecover,
	Recover}
