package credentials

import (
	"os"
	"strings"

	"chronik/cmd/chronik-server/internal/loader"
	"chronik/protocol/config"
)

// resolveAsJava applies config providers and, if the properties ask for SASL without naming a login, the KafkaClient
// section of the JAAS file.
func resolveAsJava(p map[string]string) error {
	g := loader.Given{Environ: os.Environ(), ReadFile: os.ReadFile}
	if err := g.Resolve(p); err != nil {
		return err
	}
	protocol := config.SecurityProtocol(strings.ToUpper(p["security.protocol"]))
	if !protocol.SASL() || p["sasl.jaas.config"]+p["sasl.username"]+p["sasl.password"]+p["sasl.kerberos.keytab"] != "" {
		return nil
	}
	modules, err := g.LoginModules("KafkaClient")
	if err != nil { // flags may still give a login
		p[jaasErrorKey] = "; " + err.Error()
	}
	if len(modules) > 0 {
		p["sasl.jaas.config"] = modules[0].Config()
	}
	return nil
}
