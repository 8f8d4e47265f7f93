package main

import (
	"os"
	"path/filepath"
	"testing"

	"chronik/actors/actortest/suite"
	"chronik/actors/inprocess"
)

func TestPasswordFilesOfReleasesStillLogIn(t *testing.T) {
	suite.Require(t, suite.Integration)
	c, err := inprocess.Start(inprocess.Options{Dir: t.TempDir(), Configs: map[string]string{
		"listeners": "SASL_PLAINTEXT://:1", "sasl.enabled.mechanisms": "PLAIN",
		"listener.name.sasl_plaintext.plain.sasl.jaas.config": "org.apache.kafka.common.security.plain.PlainLoginModule " +
			"required user_plain=\"pw\" user_marked=\"\ufeffpw\" " + `user_slash="a\\b";`}})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Stop()
	file := filepath.Join(t.TempDir(), "file")
	for _, x := range []struct {
		user, flag, text string
		accepted         bool
	}{
		{"plain", "--sasl-password-file", "\ufeffpw\r\n", true},
		{"marked", "--sasl-password-file", "\ufeffpw\r\n", true},
		{"marked", "--sasl-password-file", "pw\n", false},
		{"slash", "--command-config", `sasl.password=a\b`, true},
		{"slash", "--command-config", `sasl.password=a\\b`, true},
		{"slash", "--command-config", `sasl.password=a\\c`, false},
	} {
		if err := os.WriteFile(file, []byte(x.text), 0o600); err != nil {
			t.Fatal(err)
		}
		_, err := runLine(commands(), "topic list --sasl-mechanism PLAIN --sasl-user", x.user, x.flag, file, "-b", c.Addrs()[0])
		if (err == nil) != x.accepted {
			t.Errorf("%s with %q: got %v", x.user, x.text, err)
		}
	}
}
