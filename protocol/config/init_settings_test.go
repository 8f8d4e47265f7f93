package config

import (
	"io/fs"
	"strings"
	"testing"
)

func TestInitSettings(t *testing.T) {
	const saved, two = "/" + initSettingsName + "=", "num.partitions=2"
	for _, c := range []struct{ env, mounts, files, want string }{
		{files: "/data" + saved + two, want: "2"},
		{files: "/data" + saved + two + " /own=num.partitions=3", env: "CHRONIK_CONFIG=/own", want: "2"},
		{files: "/data" + saved + two, env: "KAFKA_NUM_PARTITIONS=4", want: "4"},
		{files: "/data" + saved + two, env: "CHRONIK_IN_IMAGE="},
		{files: "/data" + saved + two, mounts: "/bitnami"},
		{files: "/bitnami/kafka/data" + saved + two, mounts: "/bitnami", want: "2"},
		{files: "/data" + saved + "log.dirs=/a /a" + saved + two, mounts: "/a", want: "2"},
	} {
		s, _ := mustLoad(t, inImage(c.env, c.mounts, c.files))
		if got := s.Kafka["num.partitions"]; got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestUnreadableInitSettingsAreRefused(t *testing.T) {
	g := inImage("", "", "")
	read := g.ReadFile
	g.ReadFile = func(name string) ([]byte, error) {
		if name == "/data/"+initSettingsName {
			return nil, fs.ErrPermission
		}
		return read(name)
	}
	if _, err := Load(g); err == nil || !strings.Contains(err.Error(), "init scripts") {
		t.Errorf("got %v", err)
	}
}

func TestConfigFileInImageMayBeAPipe(t *testing.T) {
	g := inImage("CHRONIK_CONFIG=/pipe", "", "/pipe=num.partitions=2")
	read, reads := g.ReadFile, map[string]int{}
	g.ReadFile = func(name string) ([]byte, error) {
		reads[name]++
		return read(name)
	}
	mustLoad(t, g)
	if reads["/pipe"] != 1 {
		t.Errorf("the file was read %d times", reads["/pipe"])
	}
}
