package accesscmd

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"chronik/actors/message"
	"chronik/cmd/chronik-server/internal/command"
	"chronik/protocol/acl"
)

// TestSuggestedACLSurvivesTheShell runs each suggestion with a program that prints its arguments and its input.
func TestSuggestedACLSurvivesTheShell(t *testing.T) {
	dir := t.TempDir()
	program := []byte("#!/bin/sh\nprintf '%s\\n' \"$@\"; cat\n")
	if err := os.WriteFile(filepath.Join(dir, "chronik-server"), program, 0o700); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
	r := &command.Run{}
	for _, name := range []string{"*\x00", "a\x00b", "*\n", "it's\t%s\\", "\u202e*", "* ", "a,*", "$HOME", "~", "--all", "=x"} {
		a := acl.ACL{Resource: acl.Group, Pattern: acl.Literal, Name: name, Principal: "User:" + name, Host: "*",
			Operation: acl.Read, Permission: acl.Allow}
		line := aclCommandLine(r, "add", a)
		out, err := exec.Command("sh", "-c", line).Output()
		args, input, piped := strings.Cut(string(out), "/dev/stdin\n")
		ok := strings.Replace(args, "--group=", "--group\n", 1) ==
			"acl\nadd\n--principal\n"+a.Principal+"\n--operation\nread\n--group\n"+name+"\n"
		if piped {
			var got []acl.ACL
			ok = json.Unmarshal([]byte(input), &got) == nil && slices.Equal(got, []acl.ACL{a})
		}
		if err != nil || !ok || unprintable(line) {
			t.Errorf("%q passes %q: %v", line, out, err)
		}
		if line := aclCommandLine(r, "delete", a); strings.Contains(name, "\x00") != (line[0] == '#') {
			t.Errorf("%q", line)
		}
	}
}

func TestCureKeepsTheDenyOfAGroup(t *testing.T) {
	deny := acl.ACL{Resource: acl.Topic, Pattern: acl.Literal, Name: "t", Principal: "Group:guests", Host: "*",
		Operation: acl.All, Permission: acl.Deny}
	for reason, want := range map[acl.Reason]string{acl.ByACL: `out of "Group:guests"`, acl.ByNoClaim: "lists its groups",
		acl.ByDelegationToken: "OAuth token", acl.ByNoClaimSetting: "groups.claim.name"} {
		got := allowCommands(&command.Run{}, message.Denial{Request: acl.Request{Principal: "User:a\nb"}, Reason: reason, Rule: deny})
		if len(got) != 1 || got[0][0] != '#' || strings.Contains(got[0], "\n") || !strings.Contains(got[0], want) {
			t.Errorf("%s: %q", reason, got)
		}
	}
}
