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

// inImage describes a container. files has NAME or NAME=CONTENT; a directory with the content ! is unreadable.
func inImage(env, mounts, files string) Given {
	g := given(config.Standalone, "", "CHRONIK_IN_IMAGE=true CHRONIK_DEFAULT_DATA_DIR=/data "+env, "")
	content := map[string]string{}
	for _, point := range strings.Fields("/ /data " + mounts) {
		content["/proc/self/mountinfo"] += "2 1 8:1 /x " + point + " rw - ext4 /dev/sda1 rw\n"
	}
	for _, file := range strings.Fields(files) {
		name, text, _ := strings.Cut(file, "=")
		content[name] = text
	}
	g.ReadFile = func(name string) ([]byte, error) {
		if content[path.Dir(name)] == "!" || content[name] == "!" {
			return nil, fs.ErrPermission
		}
		if text, ok := content[name]; ok {
			return []byte(text), nil
		}
		return nil, fs.ErrNotExist
	}
	g.EvalSymlinks = func(name string) (string, error) {
		if name == "/var/run" {
			return "/run", nil
		}
		if content[name] == "!" {
			return name, nil
		}
		return "", fs.ErrNotExist
	}
	return g
}

func TestMountedVolumes(t *testing.T) {
	const (
		apache, bitnami = "/var/lib/kafka/data", "/bitnami/kafka/data"
		released, file  = " /data/format.json", "/mnt/shared/config/server.properties=log.dirs=/a"
		pointer         = "/data/chronik-data-dir=/a"
	)
	for _, c := range []struct {
		env, mounts, files string
		dir, words         string // dir "": refused; words are in the error, or else in the warnings
	}{
		{"", "/tmp /var /bitnami/kafka/config /var/lib/kafka-ui", "", "/data", ""},
		{"", apache, "", apache, ""},
		{"", "/var/lib/kafka", "", apache, ""},
		{"", "/bitnami", "", bitnami, ""},
		{"", "/bitnami " + apache, "", "", "both|KAFKA_LOG_DIRS"},
		{"", "/bitnami " + apache, bitnami + "/format.json", bitnami, ""},
		{"", apache, apache + "/meta.properties" + released, "/data", "ignoring the volume"},
		{"", apache, apache + "=!" + released, "/data", "ignoring the volume"},
		{"", apache, apache + "/format.json" + released, "", "both /data and"},
		{"", apache, apache + "=!", "", "cannot tell|chown"},
		{"", apache, "/data=!", "", "cannot tell|chown"},
		{"", apache, "/proc/self=!", "", "cannot tell"},
		{"", apache, "/data/meta.properties", "/data", ""},
		{"", "/tmp " + apache, "/tmp/kafka-logs/meta.properties", "/tmp/kafka-logs", ""},
		{"KAFKA_LOG_DIRS=/a", "", "", "/data", "ignoring setting|not on a volume"},
		{"KAFKA_LOG_DIRS=/a", "", "/a/format.json", "/a", "removed with the container"},
		{"KAFKA_LOG_DIRS=/a", "", "/a=!", "/a", "removed with the container"},
		{"KAFKA_LOG_DIRS=/a", apache, "", apache, "not on a volume"},
		{"KAFKA_LOG_DIRS=/a", apache, released, "/data", "not on a volume"},
		{"KAFKA_LOG_DIRS=/a", apache, apache + "/format.json", apache, "data is elsewhere"},
		{"KAFKA_LOG_DIRS=/a", "/a " + apache, apache + "/format.json", apache, "data is elsewhere"},
		{"KAFKA_LOG_DIRS=/a", "/a " + apache, apache + "/meta.properties", "/a", ""},
		{"KAFKA_LOG_DIRS=/a", "/a", "/a/format.json" + released, "", "both /a and /data"},
		{"KAFKA_LOG_DIRS=/var/run/kafka/logs", "/run/kafka", "", "/var/run/kafka/logs", ""},
		{"KAFKA_LOG_DIRS=/a", "", pointer, "", "data was in /a|mount|CHRONIK_DATA_DIR=/data"},
		{"", "", pointer, "", "data was in /a"},
		{"KAFKA_LOG_DIRS=/a", apache, pointer, "", "data was in /a"},
		{"KAFKA_LOG_DIRS=/a", "/a", pointer, "/a", ""},
		{"KAFKA_LOG_DIRS=/b", "/b", pointer, "/b", ""},
		{"", apache, "/data/chronik-data-dir=" + apache, apache, ""},
		{"", apache, pointer + " " + apache + "/format.json", apache, ""},
		{"CHRONIK_DATA_DIR=/data", "", pointer, "/data", ""},
		{"CHRONIK_DATA_DIR=/a", "", "", "/a", "removed with the container"},
		{"", "/a", file, "/a", ""},
		{"", "/a", "/etc/kafka/docker/server.properties=log.dirs=/a", "/a", ""},
		{"CHRONIK_CONFIG=/own", "/a", file + " /own=num.partitions=2", "/data", ""},
		{"", "", "/mnt/shared/config=!", "", "cannot read mounted settings"},
		{"CHRONIK_IN_IMAGE=", apache, file, "/data", ""},
	} {
		s, err := Load(inImage(c.env, c.mounts, c.files))
		var dir, text string
		if err != nil {
			text = err.Error()
		} else {
			dir, text = s.DataDir, noticesAt(s, slog.LevelWarn)
		}
		if dir != c.dir || (c.words == "" && text != "") {
			t.Errorf("%+v: directory %q: %s", c, dir, text)
		}
		wantWords(t, c.mounts+" "+c.files, text, c.words)
	}
}

func TestBitnamiClientAuth(t *testing.T) {
	const (
		store = "/opt/bitnami/kafka/config/certs/kafka.keystore.jks"
		named = "KAFKA_CFG_SSL_KEYSTORE_LOCATION=" + store + " "
		other = "KAFKA_CFG_SSL_KEYSTORE_LOCATION=/key "
		file  = "/opt/bitnami/kafka/config/server.properties=ssl.client.auth="
	)
	for _, c := range []struct{ env, files, want, words string }{ // want "": refused
		{"", store, "required", ""},
		{"KAFKA_TLS_CLIENT_AUTH=none", store, "none", ""},
		{named, store, "required", ""},
		{named, store + " /data/format.json", "required", ""},
		{named + "KAFKA_CFG_SSL_TRUSTSTORE_LOCATION=", store, "none", ""},
		{named + "KAFKA_CFG_SSL_CLIENT_AUTH=none", store, "none", ""},
		{other + "KAFKA_TLS_CLIENT_AUTH=required", file + "none", "required", ""},
		{other + "KAFKA_TLS_CLIENT_AUTH=none", file + "required", "required", ""},
		{named, store + " /bitnami/kafka/config/server.properties=num.partitions=2", "none", ""},
		{named + "KAFKA_TLS_CLIENT_AUTH=none", store, "none", ""},
		{named + "KAFKA_TLS_SSL_CLIENT_AUTH=required", store, "required", ""},
		{named + "KAFKA_CFG_LISTENERS=SASL_SSL://:9092 KAFKA_CLIENT_PASSWORDS=p", store, "none", ""},
		{other, "", "none", ""},
		{other + "KAFKA_TLS_CLIENT_AUTH=required", "", "required", ""},
		{other + "KAFKA_TLS_CLIENT_AUTH=required CHRONIK_IN_IMAGE=", "", "required", ""},
		{other + "KAFKA_TLS_CLIENT_AUTH=true CHRONIK_IN_IMAGE=", "", "none", "outside the container image"},
	} {
		s, err := Load(inImage("KAFKA_CFG_LISTENERS=SSL://:9092 KAFKA_CFG_SSL_TRUSTSTORE_LOCATION=/ca "+c.env, "", c.files))
		var got, text string
		if err != nil {
			text = err.Error()
		} else {
			listeners, _ := s.Listeners()
			got, text = listeners[0].Setting(keyClientAuth).Value, noticesAt(s, slog.LevelWarn)
		}
		if got != c.want {
			t.Errorf("%+v: got %q: %s", c, got, text)
		}
		wantWords(t, c.env, text, c.words)
	}
}

func TestBitnamiSecrets(t *testing.T) {
	const (
		listener, certs = "KAFKA_CFG_LISTENERS=SASL_SSL://:9092 ", "/opt/bitnami/kafka/config/certs/kafka."
		files           = certs + "keystore.jks " + certs + `truststore.jks /secret=x"y,z`
		users, jaas     = "KAFKA_CLIENT_USERS=a,b KAFKA_CLIENT_PASSWORDS_FILE=/secret ", "listener.name.sasl_ssl.plain.sasl.jaas.config"
	)
	s, _ := mustLoad(t, inImage(listener+users+"KAFKA_CERTIFICATE_PASSWORD=p KAFKA_CFG_SSL_KEY_PASSWORD=own", "", files))
	for key, want := range map[string]string{
		"ssl.keystore.location": certs + "keystore.jks", "ssl.truststore.location": certs + "truststore.jks",
		"ssl.keystore.password": "p", "ssl.key.password": "own", "ssl.client.auth": "required",
		jaas: `org.apache.kafka.common.security.plain.PlainLoginModule required user_a="x\"y" user_b="z";`,
	} {
		if s.Kafka[key] != want {
			t.Errorf("%s is %q, want %q", key, s.Kafka[key], want)
		}
	}
	if s.InitialUsers != "a=x\"y\nb=z\n" {
		t.Errorf("initial users: %q", s.InitialUsers)
	}
	s, _ = mustLoad(t, inImage(listener+users+"KAFKA_CFG_SASL_ENABLED_MECHANISMS=PLAIN", "", files))
	if s.InitialUsers != "" {
		t.Error("PLAIN users are stored, and would outlive their variable")
	}
	s, _ = mustLoad(t, inImage(listener+"KAFKA_CLIENT_USERS=user", "", files))
	if s.InitialUsers+s.Kafka[jaas] != "" {
		t.Error("a user without a password was defined")
	}
	s, _ = mustLoad(t, inImage(users+"KAFKA_NODE_ID=1 KAFKA_PROCESS_ROLES=controller KAFKA_LISTENERS=C://:9093 "+
		"KAFKA_CONTROLLER_LISTENER_NAMES=C KAFKA_CONTROLLER_QUORUM_VOTERS=1@c:9093", "", files))
	if s.InitialUsers != "a=x\"y\nb=z\n" {
		t.Errorf("initial users of a controller: %q", s.InitialUsers)
	}
	for _, env := range []string{"KAFKA_CLIENT_USERS=a,b KAFKA_CLIENT_PASSWORDS=hunter2",
		"KAFKA_CLIENT_USERS=a=b KAFKA_CLIENT_PASSWORDS=hunter2", "KAFKA_CLIENT_PASSWORDS_FILE=/missing"} {
		if _, err := Load(inImage(listener+env, "", files)); err == nil || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s: %v", env, err)
		}
	}
}

func TestOuterVolumes(t *testing.T) {
	const (
		disk, logs      = " rw - ext4 /dev/sda1 rw\n", "/tmp/chronik-node-1"
		second, pointer = "/tmp/chronik-node-2", " /data/chronik-data-dir=" + logs
		data            = logs + "/format.json"
		tmp             = "2 1 8:1 /volumes/kafka/_data /tmp" + disk
		cluster         = "KAFKA_NODE_ID=2 KAFKA_CONTROLLER_QUORUM_VOTERS=1@a:9093,2@b:9093 CHRONIK_ADVERTISED_ADDR=b "
	)
	anonymous := "2 1 8:1 /volumes/" + strings.Repeat("a", 64) + "/_data "
	for _, c := range []struct {
		env, mounts, files, dir string // dir "": refused
		claim                   error
		warns                   bool
	}{
		{mounts: tmp, dir: logs},
		{mounts: "2 1 8:1 /x /var/lib" + disk, dir: "/var/lib/chronik-node-1"},
		{mounts: tmp, env: cluster, files: data, dir: second},
		{mounts: tmp, env: "KAFKA_NODE_ID=2 KAFKA_CONTROLLER_QUORUM_VOTERS=2@b:9093", files: second + "/format.json", dir: second},
		{mounts: tmp, env: cluster, files: data + pointer, dir: logs},
		{mounts: tmp, env: "KAFKA_LOG_DIRS=/tmp/a", files: data + pointer, dir: logs},
		{mounts: tmp, env: "KAFKA_LOG_DIRS=/tmp/a", files: data, dir: "/tmp/a"},
		{mounts: tmp, files: pointer},
		{files: pointer},
		{mounts: "2 1 8:1 /tmp /tmp" + disk, dir: "/data", warns: true},
		{mounts: "2 1 8:1 /project/tmp /tmp" + disk, dir: logs},
		{mounts: tmp, files: data, claim: ErrClaimed, dir: "/data", warns: true},
		{mounts: tmp, files: data + pointer, claim: ErrClaimed, dir: logs},
		{mounts: tmp, files: data, claim: fs.ErrPermission, dir: logs},
		{mounts: tmp, files: "/data/format.json " + data + pointer, dir: "/data", warns: true},
		{mounts: tmp, files: "/data/format.json", dir: "/data", warns: true},
		{mounts: tmp, claim: fs.ErrPermission, dir: "/data", warns: true},
		{mounts: tmp + "2 1 8:1 /x /data" + disk, dir: "/data"},
		{mounts: tmp + "2 1 8:1 /x /data" + disk, files: data, dir: "/data"},
		{mounts: tmp + "2 1 8:1 /x /bitnami" + disk, dir: "/bitnami/kafka/data"},
		{mounts: anonymous + "/tmp" + disk, dir: "/data"},
		{mounts: "2 1 0:9 / /tmp rw - tmpfs tmpfs rw\n", dir: "/data"},
		{mounts: "2 1 8:1 /x /tmp ro,relatime - ext4 /dev/sda1 rw\n", dir: "/data"},
	} {
		g := inImage(c.env, "", c.files)
		read := g.ReadFile
		g.ReadFile = func(name string) ([]byte, error) {
			if name == "/proc/self/mountinfo" {
				return []byte(anonymous + "/data" + disk + c.mounts), nil
			}
			return read(name)
		}
		g.Claim = func(string) error { return c.claim }
		if c.dir == "" {
			if _, err := Load(g); err == nil || !strings.Contains(err.Error(), "is missing") {
				t.Errorf("%+v: %v", c, err)
			}
			continue
		}
		s, _ := mustLoad(t, g)
		if text := noticesAt(s, slog.LevelWarn); s.DataDir != c.dir || strings.Contains(text, "anonymous") != c.warns {
			t.Errorf("%+v: directory %q: %s", c, s.DataDir, text)
		}
	}
}

func TestUnusedOuterData(t *testing.T) {
	const data = "/tmp/chronik-node-1/format.json"
	for _, c := range []struct {
		env, files string
		warns      bool
	}{
		{"", data, true},
		{"", data + " /data/format.json", true},
		{"", "/var/lib/chronik-node-1/format.json", true},
		{"KAFKA_LOG_DIRS=/tmp/a", data, true},
		{"KAFKA_LOG_DIRS=/tmp/a", data + " /tmp/a/format.json", true},
		{"KAFKA_LOG_DIRS=/tmp/a CHRONIK_DATA_DIR=/tmp/chronik-node-1/", data + " /tmp/a/format.json", false},
		{"", "/tmp/chronik-node-2/format.json", false},
		{"CHRONIK_IN_IMAGE=", data, false},
	} {
		s, _ := mustLoad(t, inImage(c.env, "/tmp", c.files))
		if slices.ContainsFunc(s.Notices, func(n config.Notice) bool { return n.SetupIgnored }) != c.warns {
			t.Errorf("%+v: %s", c, noticesAt(s, slog.LevelWarn))
		}
	}
}
