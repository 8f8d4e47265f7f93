package loader

import (
	"fmt"
	"strings"
	"testing"

	"chronik/protocol/config"
)

// loadProperties loads a config file whose lines are separated by "|".
func loadProperties(mode config.Mode, flags map[string]string, lines string) (*config.Settings, error) {
	all := map[string]string{"config": "f"}
	for k, v := range flags {
		all[k] = v
	}
	return Load(Given{Mode: mode, Flags: all,
		ReadFile: func(string) ([]byte, error) { return []byte(strings.ReplaceAll(lines, "|", "\n")), nil }})
}

func TestListeners(t *testing.T) {
	const two = "listener.security.protocol.map=IN:PLAINTEXT,out:plaintext,UNUSED:SSL|"
	for _, c := range []struct {
		mode       config.Mode
		flags      map[string]string
		file, want string
	}{
		{config.Standalone, nil, "", "PLAINTEXT://0.0.0.0:9092 :0"},
		{config.Standalone, nil, "advertised.listeners=PLAINTEXT://:7", "PLAINTEXT://0.0.0.0:9092 :7"},
		{config.Standalone, nil, two + "listeners=in://:1, OUT://[::1]:2|advertised.listeners=OUT://h:3",
			"IN://0.0.0.0:1 :0, OUT://[::1]:2 h:3"},
		{config.Standalone, map[string]string{"kafka-port": "5"}, two + "listeners=OUT://:1,PLAINTEXT://h:2",
			"PLAINTEXT://h:5 :0, OUT://0.0.0.0:1 :0"},
		{config.RaftCluster, map[string]string{"node-id": "1"},
			two + "listeners=IN://:1,OUT://:2|advertised.listeners=IN://a:9|inter.broker.listener.name=OUT",
			"IN://0.0.0.0:1 a:9, OUT://0.0.0.0:2 a:2"},
	} {
		s, err := loadProperties(c.mode, c.flags, c.file)
		if err != nil {
			t.Errorf("%s: %v", c.file, err)
			continue
		}
		all, err := s.Listeners()
		var got []string
		for _, l := range all {
			got = append(got, fmt.Sprintf("%s %s:%d", l.Endpoint, l.AdvertisedHost, l.AdvertisedPort))
		}
		if err != nil || strings.Join(got, ", ") != c.want {
			t.Errorf("%s: got %q, %v; want %s", c.file, got, err, c.want)
		}
	}
}

func TestInvalidListeners(t *testing.T) {
	const x = "listener.security.protocol.map=X:PLAINTEXT|"
	for file, want := range map[string]string{
		"listeners=":                                         "names no listener",
		"listeners=localhost:9092":                           "use NAME://HOST:PORT",
		"listeners=PLAINTEXT://[::1]":                        "missing port",
		"listeners=PLAINTEXT://:1,plaintext://:2":            "listed twice",
		"listeners=X://:1":                                   "listener X has no security protocol",
		"listener.security.protocol.map=PLAINTEXT:TLS":       `invalid entry "PLAINTEXT:TLS"`,
		"advertised.listeners=X://h:1":                       "names X, but listeners does not",
		"inter.broker.listener.name=X":                       "not the name of a listener",
		x + "listeners=PLAINTEXT://:1,X://h:1":               "listener X and listener PLAINTEXT both use port 1",
		x + "listeners=PLAINTEXT://:1,X://:2|metrics-port=2": "listener X and --metrics-port both use port 2",

		x + "listeners=PLAINTEXT://:1,X://:2|advertised.listeners=X://0.0.0.0:2": "clients cannot connect",
	} {
		if _, err := loadProperties(config.Standalone, nil, file); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", file, err, want)
		}
	}
}
