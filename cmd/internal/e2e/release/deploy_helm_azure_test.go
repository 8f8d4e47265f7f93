//go:build e2e

package release

import (
	"slices"
	"strings"
	"testing"

	"chronik/actors/actortest/suite"
)

func TestHelmChartForAzure(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	pod := renderChart(t, `{clusterSecret: {existingSecret: chronik}, objectStore: {url: "az://box/p", account: acct,
endpoint: "https://blob.test", existingSecret: azure, workloadIdentity: true}}`)["StatefulSet/chronik"].Spec.Template
	var got []string
	for _, v := range pod.Spec.Containers[0].Env {
		if v.From.Secret != nil {
			v.Value = v.From.Secret.Name
		}
		if strings.HasPrefix(v.Name, "AZURE_") || strings.HasPrefix(v.Name, "AWS_") {
			got = append(got, v.Name+"="+v.Value)
		}
	}
	want := []string{"AZURE_STORAGE_ACCOUNT=acct", "AZURE_STORAGE_SERVICE_ENDPOINT=https://blob.test",
		"AZURE_STORAGE_CONNECTION_STRING=azure", "AZURE_STORAGE_KEY=azure", "AZURE_STORAGE_SAS_TOKEN=azure"}
	if !slices.Equal(got, want) || pod.Metadata.Labels["azure.workload.identity/use"] != "true" {
		t.Errorf("the pod has the variables %q and the labels %v", got, pod.Metadata.Labels)
	}
}
