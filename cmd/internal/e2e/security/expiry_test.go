//go:build e2e

package security

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"chronik/actors/actortest/pki"
	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

func TestExpiredCertificatesAreConditionsUntilRenewed(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	e2e.Needs(t, "curl")
	ca, ports := pki.NewCA(t), e2e.FreePorts(t, 2)
	store := pki.File(t, ca.IssueUntil("node", time.Now().Add(-time.Hour)).PEM())
	n := e2e.StartStandalone(t, "--metrics-tls", "--config", e2e.ConfigFile(t,
		fmt.Sprintf("listeners=PLAINTEXT://localhost:1,SSL://localhost:%d,SASL_SSL://localhost:%d", ports[0], ports[1]),
		"sasl.enabled.mechanisms=SCRAM-SHA-512", "ssl.keystore.location="+store))
	c := e2e.CommandLine{T: t, Addrs: []string{n.Addr}}
	expect := func(expired, code int) {
		t.Helper()
		e2e.Eventually(t, time.Minute, "the conditions", func() error {
			series := fmt.Sprintf(`chronik_conditions{kind="certificate_expiring",severity="critical"} %d`, expired)
			if r := c.Exec("", "curl", "-sSk", "https://"+n.MetricsAddr()+"/metrics"); !strings.Contains(r.Stdout, series) {
				return fmt.Errorf("no series %s: %s", series, r.Stderr)
			}
			return nil
		})
		if r := c.Try("", "cluster doctor --skip security,"+e2e.MachineChecks); r.Code != code || strings.Count(r.Stdout, "[certificates]") != expired {
			t.Errorf("want %d findings: %+v", expired, r)
		}
	}
	expect(3, 2)
	c.Must(os.WriteFile(store, ca.Issue("node").PEM(), 0o600))
	expect(0, 0)
}
