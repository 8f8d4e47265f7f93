package config

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestEverySettingHasAScope(t *testing.T) {
	for _, o := range Options {
		if o.scope.name == "" || o.scope.registered {
			t.Errorf("--%s needs one of the scopes that are not registered; see scope.go", o.Name)
		}
	}
	deletes := regexp.MustCompile(`retention\.(ms|minutes|hours|bytes)$|expiration\.ms$|cleanup\.policy$`)
	for _, r := range brokerRows {
		switch {
		case !r.honoured() || r.ineffective():
		case r.scope.name == "":
			t.Errorf("%s has no scope; see scope.go", r.name)
		case r.scope.registered && Sensitive(r.name):
			t.Errorf("%s is a secret, and must not be registered", r.name)
		case r.means != "" && (!r.scope.registered || r.scope.name != findBroker(r.spellings()[0]).scope.name):
			t.Errorf("%s applies to topics, so it needs a registered scope, the same as its synonyms", r.name)
		case deletes.MatchString(r.name) && r.scope.merge == nil:
			t.Errorf("%s deletes data, so nodes must agree on it", r.name)
		}
	}
}

// membersOf parses the files of nodes, separated by "|". That of a dedicated controller begins with "controller".
func membersOf(files string) (members []Member, settings []*Settings) {
	for i, file := range strings.Split(files, "|") {
		file, controller := strings.CutPrefix(file, "controller")
		s := &Settings{Kafka: map[string]string{}}
		if controller {
			s.Role = ControllerOnly
		}
		for _, line := range strings.Fields(file) {
			name, text, _ := strings.Cut(line, "=")
			s.Kafka[name] = text
		}
		members = append(members, Member{ID: int32(i), Controller: controller, Static: s.Shared()})
		settings = append(settings, s)
	}
	return members, settings
}

func TestAgree(t *testing.T) {
	for _, c := range []struct {
		files, name, want string
		differ            bool
	}{
		{"log.retention.hours=-1|", "retention.ms", "-1", true},
		{"log.retention.hours=1|", "retention.ms", "604800000", true},
		{"log.retention.hours=168|", "retention.ms", "604800000", false},
		{"log.retention.hours=1|log.retention.minutes=060|log.retention.ms=3600000 log.retention.hours=-1", "retention.ms", "3600000", false},
		{"log.retention.hours=2|log.retention.ms=5", "retention.ms", "7200000", true},
		{"log.retention.bytes=0|log.retention.bytes=10|log.retention.bytes=9", "retention.bytes", "10", true},
		{"log.local.retention.ms=5|", "local.retention.ms", "-2", true},
		{"log.cleanup.policy=compact|", "cleanup.policy", "", true},
		{"log.cleanup.policy=delete,compact|log.cleanup.policy=compact", "cleanup.policy", "compact", true},
		{"log.cleaner.min.cleanable.ratio=0|log.cleaner.min.cleanable.ratio=1|", "min.cleanable.dirty.ratio", "1", true},
		{"min.insync.replicas=2|", "min.insync.replicas", "2", true},
		{"log.cleaner.enable=false|", "log.cleaner.enable", "false", true},
		{"default.replication.factor=2|", "default.replication.factor", "-1", true},
		{"default.replication.factor=3|", "default.replication.factor", "3", true},
		{"backup.interval.ms=9|backup.interval.ms=5|", "backup.interval.ms", "5", true},
		{"autopilot.mode=heal|autopilot.mode=advise|", "autopilot.mode", "advise", true},
		{"controller|log.retention.hours=1", "retention.ms", "3600000", false},
		{"controller log.retention.hours=168|log.retention.hours=1", "retention.ms", "3600000", false},
		{"controller log.retention.hours=1|", "retention.ms", "604800000", true},
		{"controller log.retention.hours=-1|", "retention.ms", "-1", true},
		{"controller backup.retention.ms=5|", "backup.retention.ms", "5", false},
		{"controller backup.retention.ms=5|controller|", "backup.retention.ms", "604800000", true},
		{"controller|backup.retention.ms=-1", "backup.retention.ms", "-1", false},
		{"controller|group.consumer.max.session.timeout.ms=90000", "group.consumer.max.session.timeout.ms", "90000", false},
		{"controller|allow.everyone.if.no.acl.found=true", "allow.everyone.if.no.acl.found", "false|true", true},
		{"message.max.bytes=5|", "max.message.bytes", "5|1048588", true},
		{"max.connections=5|max.connections=6", "max.connections", "5|6", false},
	} {
		members, settings := membersOf(c.files)
		a := Agree(members, nil)
		var got []string
		for i, s := range settings {
			b, err := AgreedBroker(s, nil, nil, a.Overrides(int32(i)))
			if err != nil {
				t.Fatal(err)
			}
			text, _ := b.from.resolve(c.name)
			for _, d := range DescribeTopic(nil, b) {
				if d.Name == c.name {
					text = d.Value
				}
			}
			got = append(got, *text)
		}
		if strings.Join(slices.Compact(got), "|") != c.want || (len(a.Differences) > 0) != c.differ {
			t.Errorf("%s: the nodes use %q, and report %v", c.files, got, a.Differences)
		}
	}
}

func TestCompactionDeferred(t *testing.T) {
	for files, want := range map[string]bool{
		"log.cleanup.policy=compact|":            true,
		"log.cleanup.policy=compact,delete|":     true,
		"log.cleanup.policy=compact":             false,
		"log.cleanup.policy=|":                   false,
		"controller log.cleanup.policy=compact|": false,
	} {
		members, _ := membersOf(files)
		if got := Agree(members, nil).CompactionDeferred; got != want {
			t.Errorf("%s: %v", files, got)
		}
	}
}

func TestSharedHasNoSecrets(t *testing.T) {
	s := &Settings{Provided: []string{DeadLetterPrefix, "log.retention.hours", "cluster-secret"},
		Kafka: map[string]string{"delegation.token.secret.key": "hush", "ssl.key.password": "hush",
			"super.users": "User:hush", DeadLetterPrefix: "hush", "log.retention.hours": "-1"}}
	if got := s.Shared(); len(got) != 3 || got["log.retention.ms"] != "-1" || strings.Contains(fmt.Sprint(got), "hush") {
		t.Errorf("registered %v", got)
	}
}
