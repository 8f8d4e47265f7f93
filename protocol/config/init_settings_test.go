package config

import (
	"path"
	"strings"
	"testing"
)

func TestInitSettings(t *testing.T) {
	const saved, needed = initSettingsFile + "=num.partitions=2", " /data/" + initNeededMarker
	unreadable := path.Dir(initSettingsFile) + "=! /own=num.partitions=3"
	for _, c := range []struct{ env, files, want, refusal string }{
		{files: saved + needed, want: "2"},
		{files: saved + " /own=num.partitions=3", env: "CHRONIK_CONFIG=/own", want: "2"},
		{files: saved, env: "KAFKA_CFG_NUM_PARTITIONS=4", want: "2"},
		{files: saved + needed, env: "CHRONIK_IN_IMAGE="},
		{files: needed, refusal: "delete /data/" + initNeededMarker},
		{files: needed + "=!", refusal: "delete /data/" + initNeededMarker},
		{files: needed, env: "IN_INIT_SCRIPTS=true"},
		{files: unreadable, env: "CHRONIK_CONFIG=/own", want: "3"},
		{files: unreadable + needed, env: "CHRONIK_CONFIG=/own", refusal: "cannot read the settings"},
	} {
		s, err := Load(inImage(c.env, "", c.files))
		switch {
		case (err != nil) != (c.refusal != ""), err != nil && !strings.Contains(err.Error(), c.refusal):
			t.Errorf("%+v: got %v", c, err)
		case err == nil && s.Kafka["num.partitions"] != c.want:
			t.Errorf("%+v: got %q", c, s.Kafka["num.partitions"])
		}
	}
}
