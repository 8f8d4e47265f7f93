package loader

import (
	"fmt"
	"strings"
	"testing"

	"chronik/protocol/config"
)

func TestGroupsClaimIsChecked(t *testing.T) {
	const listener = "listeners=SASL_PLAINTEXT://:9092\nsasl.enabled.mechanisms=SCRAM-SHA-256\n"
	for line, want := range map[string]string{
		config.KeyGroupsClaim + "=realm_access.roles":                              "<nil>",
		config.KeyGroupsDelimiter + "=,":                                           "<nil>",
		config.KeyGroupsDelimiter + "=comma":                                       "use space, none",
		"listener.name.sasl_plaintext." + config.KeyGroupsDelimiter + "=,":         "for one listener",
		config.KeyGroupsClaim + "=$.groups":                                        "JSONPath",
		"listener.name.sasl_plaintext." + config.KeyGroupsClaim + "=g":             "for one listener",
		"listener.name.sasl_plaintext.oauthbearer." + config.KeyGroupsClaim + "=g": "for one listener",
	} {
		if _, err := Load(given(config.Standalone, "", "", listener+line)); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: %v", line, err)
		}
	}
}
