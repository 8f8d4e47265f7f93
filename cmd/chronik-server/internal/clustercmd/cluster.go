package clustercmd

import (
	"cmp"
	"context"
	"time"

	"chronik/actors/autopilot/placement"
	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/chronik-server/internal/accesscmd"
	"chronik/cmd/chronik-server/internal/command"
)

// Cluster returns the command cluster.
func Cluster() command.Command {
	return command.Command{
		Name:    "cluster",
		Summary: "inspect and change a running cluster",
		Subcommands: []command.Command{
			statusCommand(),
			healthCommand(),
			tasksCommand(),
			trafficCommand(),
			canStopCommand(),
			maintenanceCommand(),
			transferLeaderCommand(),
			movePartitionCommand(),
			rebalanceCommand(),
			whatIfCommand(),
			setFactorCommand(),
			removeNodeCommand(),
			addNodeCommand(),
			autopilotCommand(),
			pinCommand(),
			unpinCommand(),
			voterCommand(),
			upgradeCommand(),
			accesscmd.Secure(),
			uncleanCommand(),
			straysCommand(),
			adoptStraysCommand(),
			deleteStraysCommand(),
			doctorCommand(),
			bundleCommand(),
			configCommand(),
			logLevelCommand(),
			command.ConfigCommands("client-metrics", "choose the metrics that clients push", admin.ClientMetrics, nil,
				"producers metrics=org.apache.kafka.producer. interval.ms=10s"),
			confirmCommand(),
			takeOverStoreCommand(),
			detachStoreCommand(),
		},
	}
}

// look reads the whole state of the cluster.
func look(r *command.Run) (*admin.View, error) { return command.Query(r, r.Client.Cluster.Describe) }

// describePartitions reads the state of some partitions.
func describePartitions(r *command.Run, ids []placement.PartitionID) (*admin.View, error) {
	return command.Query(r, func(ctx context.Context) (*admin.View, error) { return r.Client.Cluster.LookAt(ctx, ids) })
}

// poll repeats attempt for at most timeout, and returns its last error, or that of Ctrl-C.
func poll(r *command.Run, timeout time.Duration, attempt func() (again bool, err error)) error {
	ctx, cancel := context.WithTimeout(r.Ctx, timeout)
	defer cancel()
	err := admin.Retry(ctx, pollInterval, attempt)
	return cmp.Or(r.Ctx.Err(), err)
}
