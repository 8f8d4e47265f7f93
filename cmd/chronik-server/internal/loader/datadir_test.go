package loader

import (
	"io/fs"
	"log/slog"
	"path"
	"slices"
	"strings"
	"testing"

	"chronik/protocol/config"
)

// withData makes some directories hold a node's data. /broken cannot be read.
func withData(g Given, dirs string) Given {
	read := g.ReadFile
	g.ReadFile = func(name string) ([]byte, error) {
		switch dir := path.Dir(name); {
		case dir == "/broken":
			return nil, fs.ErrPermission
		case slices.Contains(strings.Fields(dirs), dir):
			return nil, nil
		}
		return read(name)
	}
	return g
}

func TestNodeNeverGuessesItsData(t *testing.T) {
	const (
		image = "CHRONIK_DEFAULT_DATA_DIR=/data "
		zk    = "KAFKA_ZOOKEEPER_CONNECT=zk:2181 KAFKA_LOG_DIRS=/a "
		lone  = "KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR=1 "
	)
	for _, c := range []struct {
		env, file, data string
		dir, words      string // dir "": refused; words are in the error, or else in the warnings
	}{
		{image, "", "", "/data", ""},
		{image + "KAFKA_LOG_DIRS=/a", "", "", "/a", ""},
		{image, "log.dir=/a", "", "/a", ""},
		{image + "KAFKA_LOG_DIRS=/data/", "", "/data", "/data/", ""},
		{image + "KAFKA_LOG_DIRS=/a", "", "/data", "/data", "KAFKA_LOG_DIRS|move everything in /data to /a"},
		{image + "KAFKA_LOG_DIRS=/a,/b", "", "/data", "/data", "KAFKA_LOG_DIRS"},
		{image, "data-dir=/a", "/data", "/data", "data-dir"},
		{image + "KAFKA_LOG_DIRS=/a", "", "/a /data", "", "both /a and /data"},
		{image + "CHRONIK_DATA_DIR=/a", "", "/data", "/a", ""},
		{"CHRONIK_DEFAULT_DATA_DIR=/broken KAFKA_LOG_DIRS=/a", "", "", "", "cannot tell|permission"},
		{"CHRONIK_DATA_DIR=/b KAFKA_LOG_DIRS=/a", "", "", "/b", "overridden by CHRONIK_DATA_DIR|KAFKA_LOG_DIRS"},
		{"CHRONIK_DATA_DIR=/b KAFKA_LOG_DIRS=/a,/b", "", "", "/b", ""},
		{"CHRONIK_DATA_DIR=/a,b", "", "", "/a,b", ""},

		{"", "log.dirs=/b,/a", "/a", "/a", "one data directory"},
		{"", "log.dirs=/b,/a", "", "", "mount its disk|list only one"},
		{"", "log.dirs=/b,/broken", "", "", "cannot tell|permission"},
		{"", "log.dirs=/b,/a", "/a /b", "", "both /b and /a"},
		{"", "log.dirs=/a, /a/,", "", "/a", ""},
		{"", "log.dirs=,", "", "", "is empty"},

		{zk + "KAFKA_BROKER_ID=1", "", "", "", "one of several|controller.quorum.voters"},
		{zk + lone + "KAFKA_BROKER_ID=2", "", "", "", "one of several"},
		{zk + lone + "KAFKA_BROKER_ID=1", "", "", "/a", "single node"},
		{zk + "KAFKA_BROKER_ID=3", "", "/a", "/a", "single node"},
	} {
		name := c.env + " " + c.file + " with data in " + c.data
		s, err := Load(withData(given(config.Standalone, "", c.env, c.file), c.data))
		var dir, text string
		if err != nil {
			text = err.Error()
		} else {
			dir, text = s.DataDir, noticesAt(s, slog.LevelWarn)
		}
		if dir != c.dir || (c.words == "" && text != "") {
			t.Errorf("%s: directory %q, want %q: %s", name, dir, c.dir, text)
		}
		wantWords(t, name, text, c.words)
	}
}
