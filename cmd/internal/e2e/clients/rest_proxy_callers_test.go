//go:build e2e

package clients

import (
	"fmt"
	"net/http"
	"net/http/httputil"
	"strings"
	"testing"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

func TestRESTProxyCallers(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	n := e2e.StartStandalone(t, "--rest-proxy", "--config", e2e.ConfigFile(t, "num.partitions=1"))
	c := restAt(t, n)

	const keys = `{"key_schema":"{}","records":[{"key":"José"},{"key":"Jos\u00e9"},{"key":{"\u0062": 1.50,"a":"<\/\n"}}]}`
	const prefix = "\x00\x00\x00\x00\x01"
	c.post("/topics/k", "application/vnd.kafka.jsonschema.v2+json", keys, "200 ")
	wantRESTRecords(t, n, "k", prefix+`"José"=<null>`, prefix+`"José"=<null>`, prefix+`{"b":1.50,"a":"</\n"}=<null>`)

	// Fluent Bit retries unless it gets status 200 and a body, within a buffer that also holds the headers.
	const fluentBitBuffer = 4094
	chunk := `{"records":[` + strings.Repeat(`{"value":{"log":"x"}},`, 999) + `{"value":{}}]}`
	for path, want := range map[string][]string{"/topics/logs": {" 200 ", `{"written":1000,"failed":0}`},
		"/topics/k/partitions/7": {" 404 ", "40402"}} {
		resp, err := c.with("User-Agent", "Fluent-Bit").send(path, restJSON, strings.NewReader(chunk))
		if err != nil {
			t.Fatal(err)
		}
		whole, err := httputil.DumpResponse(resp, true)
		if err != nil || len(whole) >= fluentBitBuffer {
			t.Errorf("%s: %d bytes, %v", path, len(whole), err)
		}
		c.inOrder(string(whole), want...)
	}
}

func TestRESTProxyConfluentOption(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	const order = `{"type":"record","name":"Order","fields":[{"name":"price","type":
		{"type":"bytes","logicalType":"decimal","precision":9,"scale":2}}]}`
	registration := fmt.Sprintf(`{"schema":%q,"ruleSet":{"domainRules":[
		{"name":"positive","kind":"CONDITION","mode":"WRITE","type":"CEL","expr":"message.price > 0"}]}}`, order)
	for mode, flags := range [][]string{{"--rest-proxy"}, {"--rest-proxy", "--rest-proxy-confluent"}} {
		n := e2e.StartStandalone(t, flags...)
		registry := restCaller{T: t, url: "http://" + n.MetricsAddr() + "/registry", client: http.DefaultClient}
		for _, subject := range []string{"orders-value", "Order"} {
			registry.post("/subjects/"+subject+"/versions", restV3, registration, "200 ")
		}
		const written = `200 {"`
		c := restAt(t, n)
		for _, row := range [][4]string{ // topic, value, and the results without and with the option
			{"orders", `{"price":12.34}`, written, written},
			{"orders", `{"price":"\u0004\u00d2"}`, "with --rest-proxy-confluent", written},
			{"orders", `{"price":1,"extra":1}`, "with --rest-proxy-confluent", written},
			{"orders", `{"price":-1}`, written, `breaks rule \"positive\"`},
			{"other", `{"price":1}`, written, `\"other-value\" has no schema with id 1`},
		} {
			c.post("/topics/"+row[0], restAvro, `{"value_schema_id":1,"records":[{"value":`+row[1]+`}]}`, row[2+mode])
		}
		for _, row := range [][3]string{{"RECORD_NAME", written, written}, {"TOPIC_RECORD_NAME", written, "other-Order"}} {
			c.post("/v3/clusters/x/topics/other/records", restV3,
				`{"value":{"schema_id":1,"subject_name_strategy":"`+row[0]+`","data":{"price":1}}}`, row[1+mode])
		}
	}
}
