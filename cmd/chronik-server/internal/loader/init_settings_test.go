package loader

import (
	"path"
	"strings"
	"testing"
)

func TestInitSettings(t *testing.T) {
	const saved, needed = initSettingsFile + "=num.partitions=2", " /data/" + initNeededMarker
	const edited = initEditedFile + "=num.partitions=6 " + initUneditedFile + "=num.partitions="
	unreadable := path.Dir(initSettingsFile) + "=! /own=num.partitions=3"
	for _, c := range []struct{ env, files, want, refusal string }{
		{files: saved + needed, want: "2"},
		{files: saved + " /own=num.partitions=3", env: "CHRONIK_CONFIG=/own", want: "2"},
		{files: saved, env: "KAFKA_CFG_NUM_PARTITIONS=4", want: "2"},
		{files: saved + needed, env: "CHRONIK_IN_IMAGE="},
		{files: needed, refusal: "delete /data/" + initNeededMarker},
		{files: needed + "=!", refusal: "delete /data/" + initNeededMarker},
		{files: needed, env: "IN_INIT_SCRIPTS=true"},
		{files: edited + "4", env: "IN_INIT_SCRIPTS=true KAFKA_CFG_NUM_PARTITIONS=4", want: "6"},
		{files: edited + "6", env: "IN_INIT_SCRIPTS=true KAFKA_NUM_PARTITIONS=4", want: "4"},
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

func TestNodeOfAnInitScriptPostponesRetention(t *testing.T) {
	for env, want := range map[string]string{"": "1000", "IN_INIT_SCRIPTS=true": "3600000"} {
		s, err := Load(inImage("KAFKA_CFG_LOG_RETENTION_CHECK_INTERVAL_MS=1000 "+env, "", ""))
		if err != nil {
			t.Fatal(err)
		}
		if got := s.Kafka["log.retention.check.interval.ms"]; got != want {
			t.Errorf("%q: got %s, want %s", env, got, want)
		}
	}
}
