package datacmd

import (
	"errors"
	"fmt"
	"regexp"
	"strings"

	"chronik/cmd/chronik-server/internal/command"
)

// The spellings of rpk, kcat and Kafka's tools, beyond those that all commands share.
var (
	topicArgument = command.Alias("-t --topic", "NAME")
	noPatterns    = command.Refused("-r --regex --include --whitelist", "is not supported; name the topic in full")

	groupSpellings  = []command.Spelling{command.Alias("-g --group", "GROUP")}
	deleteSpellings = []command.Spelling{topicArgument, noPatterns}
	listSpellings   = []command.Spelling{command.Alias("-i", "--internal"), command.Alias("--exclude-internal", "")}
	createSpellings = []command.Spelling{
		topicArgument,
		command.Alias("-p", "--partitions"),
		command.Alias("-r --replicas", "--replication-factor"),
		command.Alias("-c --topic-config", "--config"),
	}
	describeSpellings = []command.Spelling{
		topicArgument, noPatterns,
		command.Alias("-a --all --print-all -c --print-configs", "--all-configs"),
		command.Alias("-p --print-partitions", ""),
	}
	alterSpellings = []command.Spelling{
		topicArgument,
		command.Alias("-c -s --set", "--config"),
		command.Alias("-d --delete", "--delete-config"),
		command.Refused("--add-config", "takes a list in Kafka's tools; repeat --config KEY=VALUE instead"),
		command.Refused("-p --partitions", "is not a config; use `topic add-partitions NAME N`, which adds N"),
	}
	addPartitionsSpellings = []command.Spelling{
		topicArgument,
		command.Alias("-n --num", "N"),
		command.Refused("-p --partitions", "is ambiguous: Kafka's tools mean the new total; use -n for the number to add"),
	}
	trimSpellings = []command.Spelling{
		topicArgument,
		command.Alias("--partitions", "--partition"),
		command.Alias("--offset", "--before-offset"),
	}
	produceSpellings = []command.Spelling{
		topicArgument,
		command.Alias("-k", "--key"),
		command.Converted("-K", "--key-separator", keySeparator),
		command.Converted("-H", "--header", header),
		command.Alias("-J", "--json"),
		command.Alias("-P", ""),
		command.Refused("-f --format --property --reader-property", "is not supported; use --key-separator or --json"),
		command.Refused("-Z --tombstone", `is not supported; use --json with "value": null`),
		command.Refused("-z --compression --compression-codec", "is not supported; set the topic's compression.type"),
		command.Refused("-l", "is not supported; redirect standard input: < FILE"),
	}
	consumeSpellings = []command.Spelling{
		topicArgument,
		command.Refused("--regex --include --whitelist", "is not supported; name the topic in full"),
		command.Refused("-r", "is ambiguous; for kcat's registry use --registry, and instead of rpk's pattern name the topic in full"),
		command.Refused("-s", "is not supported; --decode finds each record's format by its schema"),
		command.Alias("--use-schema-registry", "--decode"),
		command.Converted("-f --format", "--template, unless the value is a format", templateOrOutput),
		command.Alias("-n --num -c --max-messages", "--max"),
		command.Alias("--partitions", "--partition"),
		command.Alias("-G", "--group"),
		command.Alias("-e", "--to-end"),
		command.Converted("--offset", "--offset", func(v string) (string, error) { return startOffset(v, "--offset=") }),
		command.Converted("-o", "--offset, unless the value is a format", outputOrOffset),
		command.Converted("--isolation-level", "--uncommitted, for read_uncommitted", isolationLevel),
		command.Alias("-C -q -u --read-committed", ""),
		command.Refused("-K --property --formatter-property", "is not supported; use --template, or -o json for whole records"),
		command.Refused("--timeout-ms", "is not supported; use --to-end to stop at the last record"),
	}
	resetSpellings = []command.Spelling{
		groupSpellings[0],
		command.Alias("--to-earliest", "--to-start"),
		command.Alias("--to-latest", "--to-end"),
		command.Converted("--to", "--to-start or --to-end", resetTarget),
		command.Alias("--topics", "--topic"),
		command.Alias("--execute", "--yes"),
		command.Alias("--all-topics", ""),
		command.Refused("--to-datetime", "is ambiguous: Kafka's tools assume UTC; use --to-time, which is local without a zone"),
		command.Refused("--by-duration", "is not supported; use --to-time with an age such as 10min"),
	}
)

var plainNumber = regexp.MustCompile(`^-?[0-9]+$`)

// startOffset converts a named position, such as "earliest", to its option. Other supported values are appended to prefix.
func startOffset(value, prefix string) (string, error) {
	switch value {
	case "beginning", "start", "earliest", "oldest":
		return "--from-beginning", nil
	case "end", "latest", "newest":
		return "--from-end", nil
	case ":end":
		return "--to-end", nil
	}
	if value == "stored" || strings.ContainsAny(value, "@:") {
		return "", fmt.Errorf("%s is not supported; use --since for a time, --until or --until-offset for a range, or --group", value)
	}
	return prefix + value, nil
}

func outputOrOffset(value string) (string, error) {
	switch {
	case plainNumber.MatchString(value):
		return "--offset=" + value, nil
	case strings.HasPrefix(value, "+"):
		return "", fmt.Errorf("%s is ambiguous: rpk counts from the oldest record; give an offset without a sign", value)
	}
	return startOffset(value, "--output=")
}

func templateOrOutput(value string) (string, error) {
	switch value {
	case "text":
		return "--output=table", nil
	case "table", "json", "yaml":
		return "--output=" + value, nil
	}
	return "--template=" + value, nil
}

func isolationLevel(value string) (string, error) {
	if value != "read_committed" && value != "read_uncommitted" {
		return "", errors.New("must be read_committed or read_uncommitted")
	}
	return fmt.Sprint("--uncommitted=", value == "read_uncommitted"), nil
}

func resetTarget(value string) (string, error) {
	if value != "start" && value != "end" {
		return "", fmt.Errorf("%s is ambiguous; use --to start, --to end, --to-offset or --to-time", value)
	}
	return "--to-" + value, nil
}

func keySeparator(value string) (string, error) {
	value = strings.ReplaceAll(value, `\t`, "\t")
	if strings.Contains(value, `\`) {
		return "", errors.New(`knows no escape but \t; use --key-separator for literal text`)
	}
	return "--key-separator=" + value, nil
}

// header takes kcat's KEY=VALUE and rpk's KEY:VALUE.
func header(value string) (string, error) {
	switch colon, equals := strings.Index(value, ":"), strings.Index(value, "="); {
	case equals < 0:
		value = strings.Replace(value, ":", "=", 1)
	case colon >= 0 && colon < equals:
		return "", fmt.Errorf(`%s is ambiguous: rpk ends the key at ":" and kcat at "="; use --header KEY=VALUE`, value)
	}
	return "--header=" + value, nil
}
