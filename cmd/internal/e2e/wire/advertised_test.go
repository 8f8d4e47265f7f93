//go:build e2e

package wire

import (
	"encoding/base64"
	"net"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/actortest/suite"
	"chronik/actors/api"
	"chronik/cmd/internal/e2e"
)

// TestAdvertisedRanges checks that Apache Kafka advertises the same APIs in the same versions. Several of its
// responses were recorded, since some depend on the configuration, such as a receiver of telemetry; one of
// them must match.
func TestAdvertisedRanges(t *testing.T) {
	suite.Require(t, suite.Quick)
	t.Parallel()
	n := e2e.StartStandalone(t)
	conn, err := net.Dial("tcp", n.Addr)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	kafka := map[int16]map[int16]kmsg.ApiVersionsResponseApiKey{} // by version and key
	asked := map[int16]exchange{}
	levels := map[string]kmsg.ApiVersionsResponseFinalizedFeature{}
	// Kafka does not have this one.
	levels["chronik.version"] = kmsg.ApiVersionsResponseFinalizedFeature{MinVersionLevel: 8, MaxVersionLevel: 8}
	for _, x := range exchanges(t) {
		if x.API != "ApiVersions" {
			continue
		}
		raw, _ := base64.StdEncoding.DecodeString(x.Response)
		want, err := decode(x, raw)
		if err != nil {
			t.Fatal(err)
		}
		if want.(*kmsg.ApiVersionsResponse).ErrorCode != 0 {
			continue
		}
		if asked[x.Version] = x; kafka[x.Version] == nil {
			kafka[x.Version] = map[int16]kmsg.ApiVersionsResponseApiKey{}
		}
		for _, k := range want.(*kmsg.ApiVersionsResponse).ApiKeys {
			kafka[x.Version][k.ApiKey] = k
		}
		for _, f := range want.(*kmsg.ApiVersionsResponse).FinalizedFeatures {
			levels[f.Name] = f
		}
	}
	if len(asked) != 6 {
		t.Fatalf("ApiVersions was recorded in %d versions", len(asked))
	}
	for version, x := range asked {
		req, _ := base64.StdEncoding.DecodeString(x.Request)
		raw, err := ask(conn, req, x)
		if err != nil {
			t.Fatal(err)
		}
		got, err := decode(x, raw)
		if err != nil {
			t.Fatal(err)
		}
		ours := got.(*kmsg.ApiVersionsResponse)
		if len(ours.ApiKeys) != len(api.Keys()) || len(ours.ApiKeys) != len(kafka[version]) {
			t.Errorf("%d APIs", len(ours.ApiKeys))
		}
		for _, f := range ours.FinalizedFeatures {
			if w := levels[f.Name]; w.MaxVersionLevel != f.MaxVersionLevel || w.MinVersionLevel != f.MinVersionLevel {
				t.Errorf("version %d: %s is finalized at %d-%d, by Kafka at %d-%d", version, f.Name, f.MinVersionLevel, f.MaxVersionLevel, w.MinVersionLevel, w.MaxVersionLevel)
			}
		}
		if version >= 3 && len(ours.FinalizedFeatures) == 0 {
			t.Errorf("version %d: no feature is finalized", version)
		}
		for _, k := range ours.ApiKeys {
			if w := kafka[version][k.ApiKey]; w.ApiKey != k.ApiKey || w.MinVersion != k.MinVersion || w.MaxVersion != k.MaxVersion {
				t.Errorf("version %d: key %d is advertised as %d-%d, by Kafka as %d-%d", version, k.ApiKey, k.MinVersion, k.MaxVersion, w.MinVersion, w.MaxVersion)
			}
		}
	}
}
