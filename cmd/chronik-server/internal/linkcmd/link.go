package linkcmd

import (
	"context"
	"slices"
	"time"

	"chronik/actors/cluster"
	"chronik/actors/node/health/remedy"
	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/chronik-server/internal/command"
	"chronik/cmd/chronik-server/internal/term"
	"chronik/protocol/extension"
)

const patternHelp = "PATTERN is a regular expression that must match a whole topic name, such as 'orders|billing.*'."

var promotionContinuesHint = "the cluster continues; repeat the command to watch, or stop it with " + remedy.CancelPromotion.With().String()

// linkNames is the command.NameSource of links.
func linkNames(c *admin.Client, ctx context.Context) ([]string, error) { return c.Links.Names(ctx) }

// Link returns the command link.
func Link() command.Command {
	return command.Command{
		Name:    "link",
		Summary: "mirror topics from Apache Kafka or another Chronik cluster, and promote them",
		Details: "Run these against the cluster that holds the mirrors; see chronik-server help cluster-links.\n\n" +
			patternHelp,
		Subcommands: slices.Concat(mirrorCommands(), cutoverCommands()),
	}
}

func mirrorCommands() []command.Command {
	return []command.Command{
		{
			Name: "check", Run: check, Example: "--source kafka:9092",
			Summary: "show what a link would copy, whether it fits, and what needs attention",
			Details: "It changes nothing, and exits with 1 if records would not be copied.",
			Options: settingOptions(),
		},
		{
			Name: "create", Args: "NAME", Run: create, Example: "kafka --source kafka:9092",
			Summary: "mirror the source's topics, new ones too, with their group offsets and ACLs",
			Details: patternHelp,
			Options: append(settingOptions(), rateOption()),
		},
		{Name: "list", Run: list, Summary: "list the links with their lag"},
		{
			Name: "status", Aliases: []string{"describe"}, Args: "[NAME]", Run: status, Complete: linkNames, Example: "kafka",
			Summary: "show the state, lag and problems of each mirror",
			Options: []command.Option{topicsOption(), command.Bool("partitions", "list every partition"),
				command.Duration("wait", 0, "first wait up to this long for the source's present records and group offsets")},
		},
		{
			Name: "verify", Args: "NAME", Run: verify, Complete: linkNames, Example: "kafka",
			Summary: "read the mirrors and their source, and compare them by checksum",
			Details: "It exits with 1 if they differ, or if a partition cannot be read.",
			Options: []command.Option{topicsOption(),
				command.Once("checkpoint", "FILE", "save the progress in this file, and skip what it lists as verified")},
		},
		{
			Name: "update", Args: "NAME", Run: update, Complete: linkNames, Example: "kafka --rate-limit 50000000", Confirm: command.Ask,
			Summary: "change a link's address, credentials, patterns, registry or rate limit",
			Details: "A new address needs --source-config again. Existing mirrors stay, even if a new pattern omits them. " +
				"Only --prune-after asks for confirmation.",
			Options: append(settingOptions(), command.Bool("no-source-registry", "stop copying from that registry"),
				command.Once("accept-gaps", "PATTERN",
					"allow offset gaps in matching topics, which used to be compacted; replaces the earlier pattern, and '' clears it"),
				command.Duration("prune-after", 0, "delete a mirror this long after the source has deleted its topic; 0 keeps it"),
				rateOption()),
		},
		{
			Name: "prune", Args: "NAME", Run: prune, Complete: linkNames, Example: "kafka --older-than 168h", Confirm: command.Ask,
			Summary: "delete the mirrors of topics that the source has deleted",
			Options: []command.Option{topicsOption(), command.DryRun(),
				command.Duration("older-than", 0, "only those that have been orphaned for this long")},
		},
		{
			Name: "pause", Args: "NAME", Run: setPaused(true), Complete: linkNames, Example: "kafka",
			Summary: "stop copying for now",
		},
		{
			Name: "resume", Args: "NAME", Run: setPaused(false), Complete: linkNames, Example: "kafka",
			Summary: "continue copying, and retry stopped partitions",
		},
		{
			Name: "delete", Args: "NAME", Run: remove, Complete: linkNames, Example: "kafka", Confirm: command.AskOnTerminal,
			Summary: "delete a link and its credentials; its topics stay",
		},
	}
}

func cutoverCommands() []command.Command {
	return []command.Command{
		{
			Name: "forward", Args: "NAME", Run: forward, Complete: linkNames, Example: "kafka",
			Summary: "accept writes to mirrors, and pass them on to the source",
			Options: []command.Option{topicsOption(), command.Bool("stop", "refuse writes again")},
		},
		{
			Name: "promote", Args: "NAME", Run: promote, Complete: linkNames, Example: "kafka --topics orders",
			Confirm: command.Ask, Timeout: time.Hour, WaitsFor: "the promotion", AfterInterrupt: promotionContinuesHint,
			Summary: "wait until nothing is missing, and make mirrors writable",
			Details: acceptHelp,
			Options: []command.Option{topicsOption(), acceptOption(),
				command.Bool("fence-source", "make the source refuse writes; on Kafka, this adds an ACL"),
				command.Bool("keep-source-readable", "with --fence-source: let everyone read topics that had no ACL there"),
				command.Duration("quiet-period", 0, "how long the source must have had no writes"),
				command.Bool("force", "do not wait for a lost source; records that were not copied will be missing"),
				command.Bool("no-fence", "with --force: leave a Chronik source writable, as for a drill"),
				command.Bool("cancel", "stop a promotion or switchover that is still waiting")},
		},
		{
			Name: "switchover", Args: "NAME", Run: switchover, Complete: linkNames, Example: "dr --reverse standby:9092",
			Confirm: command.Ask, Timeout: time.Hour, WaitsFor: "the switchover", AfterInterrupt: promotionContinuesHint,
			Summary: "make this standby the primary, and its Chronik source the standby",
			Details: acceptHelp,
			Options: append(clusterOptions("reverse", "this cluster's addresses, as the source reaches them"), acceptOption()),
		},
		{
			Name: "end-drill", Args: "NAME", Run: endDrill, Complete: linkNames, Example: "dr", Confirm: command.Ask,
			Summary: "delete the topics that `promote --force --no-fence` made writable, and mirror them again",
			Details: "What was written to them here is lost. The source must still have each topic, and be its primary.",
			Options: []command.Option{topicsOption(), command.DryRun()},
		},
		{
			Name: "demote", Args: "NAME", Run: demote, Complete: linkNames, Example: "dr --topics orders", Confirm: command.Ask,
			Summary: "follow the source with topics that are writable on both clusters",
			Details: "A topic that has records which the source lacks is kept as TOPIC.diverged-N. Nothing is deleted.",
			Options: []command.Option{topicsOption(), command.DryRun()},
		},
		{
			Name: "copy-offsets", Args: "NAME GROUP", Run: copyOffsets, Complete: linkNames, Confirm: command.Ask,
			Example: "kafka billing --to-source",
			Summary: "copy a stopped group's offsets, so that its consumers can go back to the source or return",
			Details: "The command itself connects to the source, so a secured one needs --source-config.",
			Options: append(clusterOptions("source", "the source's addresses, if not the link's"),
				command.Bool("to-source", "overwrite the group's offsets at the source"),
				command.Bool("from-source", "overwrite the group's offsets here"), topicsOption(), command.DryRun()),
		},
		{
			Name: "rescue", Args: "NAME", Run: rescue, Complete: linkNames, Confirm: command.Ask, Example: "dr --replay",
			AfterInterrupt: "repeat the command; a replay continues without duplicates",
			Summary:        "replay or export the committed records that a promotion has left behind",
			Details: "After a failover, run it against the old primary, which has the diverged topics. After a move from Kafka, " +
				"it reads what producers still wrote there.\n\n" +
				"The command itself connects to the source, so a secured one needs --source-config. It exits with 1 if a topic " +
				"cannot be rescued.",
			Options: rescueOptions(),
		},
	}
}

const acceptHelp = "`link status` shows the checklist. An item that loses records, offsets or a revocation stops the " +
	"command, unless --accept names it. --yes accepts only the others."

func acceptOption() command.Option {
	return command.Repeated("accept", "ITEM", "go ahead without what this item of the checklist names; KIND:* for all of a kind")
}

func topicsOption() command.Option {
	return command.Once("topics", "PATTERN", "only the topics whose whole name matches this regular expression")
}

// selection returns the link's name and the pattern of --topics. Each is "" only if it was not given.
func selection(r *command.Run) (name, pattern string, err error) {
	name, pattern = r.CLI.Args().First(), r.CLI.String("topics")
	switch _, err = cluster.TopicPattern(pattern); {
	case err != nil:
		err = term.Usage("--topics: %v", err)
	case name == "" && r.CLI.Args().Present():
		err = term.Usage("the link's name must not be empty")
	case pattern == "" && r.CLI.IsSet("topics"):
		err = term.Usage("--topics must not be empty; use '.*' for all")
	}
	return name, pattern, err
}

func call[Req, Resp any](r *command.Run, c *extension.Call[Req, Resp], req Req) (Resp, error) {
	return command.Query(r, func(ctx context.Context) (Resp, error) { return admin.ChangeLink(ctx, r.Client, c, req) })
}
