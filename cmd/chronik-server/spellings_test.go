package main

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"chronik/cmd/chronik-server/internal/command"
	"chronik/cmd/chronik-server/internal/profile"
	"chronik/cmd/chronik-server/internal/term"
)

// parsed returns the command, arguments and options that a line's action gets.
func parsed(path, line string) (got string, err error) {
	_, err = runLine(withAction(path, func(r *command.Run) error {
		got = strings.Join(r.CLI.Args().Slice(), " ")
		for _, name := range slices.Sorted(slices.Values(r.CLI.LocalFlagNames())) {
			if len(name) > 1 {
				got += fmt.Sprintf(" %s=%s", name, r.CLI.String(name))
			}
		}
		return nil
	}), line)
	return strings.TrimSpace(got), err
}

// spellings has, for each command, lines and what they mean. A leading "~" stands for the command.
var spellings = map[string]map[string]string{
	"topic list": {
		"topic ls -i": "internal=true", "topics --list --json": "output=json", "~ --format text": "output=table",
		"~ -b a": "bootstrap-server=a:9092", "~ --brokers a:1,b:2": "bootstrap-server=a:1,b:2",
		"-b a.b:1 topic ls": "bootstrap-server=a.b:1", "topic --broker-list=a:1 ls": "bootstrap-server=a:1",
		"~ --tls-enabled": "tls=true", "~ -F /dev/null": "command-config=/dev/null", "~ --exclude-internal": "",
	},
	"topic create": {
		"~ x -p 010 -r 3": "x partitions=10 replication-factor=3", "~ -p6 x": "x partitions=6",
		"~ x --replicas 2": "x replication-factor=2", "~ x -c a=1,2 --topic-config b=2": "x config=a=1,2 b=2",
		"topic --topic x --create": "x", "~ -- -p": "-p", "~ ls": "ls",
	},
	"topic describe":       {"topic show x -a": "x all-configs=true", "~ -p x": "x", "topic --describe -t x": "x"},
	"topic alter":          {"topic alter-config x --set a=1 -d b": "x config=a=1 delete-config=b"},
	"topic add-partitions": {"~ -n 2 x": "x 2", "~ 2 --topic x": "x 2"},
	"topic trim":           {"topic trim-prefix x --offset 5 -p 1 --no-confirm": "x before-offset=5 partition=1 yes=true"},
	"topic delete":         {"topic rm x y": "x y", "~ -t x --topic y -y": "x y yes=true"},
	"topic produce": {
		"~ -P -t x -K:": "x key-separator=:", "~ x -k -b": "x key=-b", "~ x -p 1": "x partition=1", "~ -J x": "x json=true",
		"~ x -H a:b -H c=d:e": "x header=a=b c=d:e", `~ x -K \t;`: "x key-separator=\t;", "~ --json x": "x json=true",
		"~ x -K=": "x key-separator==",
	},
	"topic consume": {
		"~ x -n 5": "x max=5", "~ x --num 5": "x max=5", "~ x -c1": "x max=1", "~ x --max-messages 08": "x max=8",
		"~ x -g a": "x group=a", "~ -G a x": "x group=a", "~ -C -q -e -J -t x": "x output=json to-end=true",
		"~ x -p 0 --partitions 1,2": "x partition=0 1,2", "~ x --offset 050": "x offset=50", "~ x -o -5": "x offset=-5",
		"~ x -o beginning -o json": "x from-beginning=true output=json", "~ x -o :end": "x to-end=true",
		"~ x --offset earliest": "x from-beginning=true", "~ x -o end": "x from-end=true", "~ x -ojson": "x output=json",
		"~ x --isolation-level read_uncommitted": "x uncommitted=true", "~ x --filter -n": "x filter=-n",
		"~ x --timeout 1d": "x timeout=24h0m0s", "~ x --consumer.config /dev/null": "x command-config=/dev/null",
		"~ -Ceq -t x": "x to-end=true", "~ -Ct x": "x",
	},
	"group list":     {"groups ls": "", "consumer-groups --list": ""},
	"group describe": {"~ -g a": "a", "group --describe --group a": "a"},
	"group reset": {
		"group seek a --to start --topics x": "a to-start=true topic=x", "~ a --to-latest -t x": "a to-end=true topic=x",
		"group --group a --reset-offsets --to-earliest --all-topics --execute": "a to-start=true yes=true",
	},
	"cluster status": {"cluster info": ""},
	"acl add":        {"acl create -t x -g a --user u": "group=a topic=x user=u"},
}

func TestSpellings(t *testing.T) {
	t.Setenv(profile.DirVariable, t.TempDir())
	for path, lines := range spellings {
		for line, want := range lines {
			if got, err := parsed(path, strings.Replace(line, "~", path, 1)); err != nil || got != want {
				t.Errorf("%s: %s: got %q, %v; want %q", path, line, got, err, want)
			}
		}
	}
}

func TestRefusedSpellings(t *testing.T) {
	for line, hint := range map[string]string{
		"topic delete -r x":                      "in full",
		"topic add-partitions x --partitions 3":  "new total",
		"topic alter x --partitions 3":           "add-partitions",
		"topic consume x -o +2":                  "oldest record",
		"topic consume x -o s@1":                 "--since",
		"topic consume x -n":                     "-n requires a value",
		"topic consume x -n 1,000":               "--max: use a whole number",
		"topic produce x -t y":                   "wrong number of arguments",
		"topic consume x -J=false":               "takes no value",
		"topic consume x -grup a":                "unknown option",
		"topic delete x -t --yes":                "requires a value",
		"topic produce x -H a:b=c":               "--header",
		"topic list -X a=b":                      "--command-config",
		"topic list --user a":                    "--sasl-user",
		"topic list --password=secret":           "name a file",
		"topic list --timeout 30":                "with a unit",
		"group reset a --to 1700000000":          "--to-time",
		"group reset a --to-datetime 2026-01-01": "UTC",
	} {
		_, err := parsed(strings.Join(strings.Fields(line)[:2], " "), line)
		if _, usage := errors.AsType[*term.UsageError](err); !usage || !strings.Contains(err.Error(), hint) ||
			strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: got %v, want %q", line, err, hint)
		}
	}
}
