// Package credentials gives commands their TLS and SASL settings: from flags, from variables, or from a Kafka
// client's properties file, in this order of precedence. No flag takes a password, since other users of the
// machine can see command lines.
package credentials

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"chronik/cmd/chronik-server/internal/loader"
	"chronik/protocol/config"
	"chronik/protocol/keystore"
	"chronik/protocol/sasl"
	"chronik/protocol/textfile"
)

const (
	passwordVariable = "CHRONIK_CLIENT_PASSWORD"
	// Internal property keys: the key for --sasl-token-file and the prefix of the login module's options.
	tokenFileKey, jaasPrefix = "token-file", "jaas."
	// jaasErrorKey is the internal property that holds the error from reading the JAAS file.
	jaasErrorKey = "jaas-error"
)

// options are the flags. Each sets a property of the file.
var options = []struct{ flag, value, variable, key, usage string }{
	{"command-config", "FILE", "CHRONIK_CLIENT_CONFIG", "", "Java or librdkafka client's servers and login"},
	{"sasl-user", "NAME", "CHRONIK_CLIENT_USER", "sasl.username", "user to log in as"},
	{"sasl-password-file", "FILE", "CHRONIK_CLIENT_PASSWORD_FILE", "", "the password; or set " + passwordVariable},
	{"sasl-mechanism", "NAME", "CHRONIK_CLIENT_MECHANISM", "sasl.mechanism", "default: SCRAM-SHA-512"},
	{"sasl-token-file", "FILE", "CHRONIK_CLIENT_TOKEN_FILE", tokenFileKey, "OAuth token to log in with"},
	{"tls-ca", "FILE", "CHRONIK_CLIENT_TLS_CA", "ssl.truststore.location", "use TLS, and trust these CAs"},
	{"tls-cert", "FILE", "CHRONIK_CLIENT_TLS_CERT", "ssl.keystore.location", "client certificate"},
	{"tls-key", "FILE", "CHRONIK_CLIENT_TLS_KEY", "ssl.key.location", "its key, if that has its own file"},
}

const tlsVariable, tlsUsage = "CHRONIK_CLIENT_TLS", "use TLS, and trust the system's CAs"

// Flags returns the flags that FromFlags reads.
func Flags() []cli.Flag {
	flags := []cli.Flag{&cli.BoolFlag{Name: "tls", Usage: tlsUsage, EnvVars: []string{tlsVariable}}}
	for _, o := range options {
		flags = append(flags, &cli.StringFlag{Name: o.flag, Usage: o.usage, EnvVars: []string{o.variable}})
	}
	return flags
}

// Placeholder returns what stands for a flag's value in the help, such as FILE.
func Placeholder(flag string) string {
	for _, o := range options {
		if o.flag == flag {
			return o.value
		}
	}
	return ""
}

// Help describes the flags, for commands that have their own help text.
func Help() string {
	const line = "  %-27s %-45s $%s\n"
	text := "Credentials\n"
	for _, o := range options {
		text += fmt.Sprintf(line, "--"+o.flag+" "+o.value, o.usage, o.variable)
	}
	return text + fmt.Sprintf(line, "--tls", tlsUsage, tlsVariable)
}

// Arguments returns the credential flags of a command, to repeat them in a suggested one.
func Arguments(c *cli.Context) (args []string) {
	for _, o := range options {
		if v := c.String(o.flag); v != "" && v != os.Getenv(o.variable) {
			args = append(args, "--"+o.flag, v)
		}
	}
	if c.Bool("tls") && os.Getenv(tlsVariable) == "" {
		args = append(args, "--tls")
	}
	return args
}

// Credentials say how to connect. The zero value means plaintext without a login.
type Credentials struct {
	// Servers are the bootstrap servers that the file names, as HOST:PORT,...
	Servers string

	TLS *tls.Config // nil: plaintext
	// Mechanism is a SASL mechanism, or "" for no login.
	Mechanism      string
	User, Password string
	// Token returns the token for OAUTHBEARER.
	Token func(context.Context) (string, error)

	kerberos *kerberos
	// extensions are the SASL extensions that are sent with the login.
	extensions map[string]string
	// legacyPassword is what earlier releases read from the same file; see WithAcceptedPassword.
	legacyPassword string
}

// FromFlags returns the credentials of a command that has Flags.
func FromFlags(c *cli.Context) (Credentials, error) {
	p, legacy := map[string]string{}, ""
	if name := c.String("command-config"); name != "" {
		text, err := os.ReadFile(name)
		if err == nil {
			p, err = parseClientFile(text)
		}
		if err == nil {
			legacy = legacyProperty(text)
			err = normalize(p)
		}
		if err != nil {
			return Credentials{}, fmt.Errorf("--command-config: %w", err)
		}
	}
	protocol := config.SecurityProtocol(strings.ToUpper(p["security.protocol"]))
	useTLS, useSASL := protocol.TLS() || c.Bool("tls"), protocol.SASL()
	for _, o := range options {
		if v := c.String(o.flag); v != "" {
			p[o.key] = v
			useTLS, useSASL = useTLS || strings.HasPrefix(o.flag, "tls-"), useSASL || strings.HasPrefix(o.flag, "sasl-")
		}
	}
	p["sasl.password"] = cmp.Or(os.Getenv(passwordVariable), p["sasl.password"])
	legacy = cmp.Or(os.Getenv(passwordVariable), legacy)
	if name := c.String("sasl-password-file"); name != "" {
		var err error
		if p["sasl.password"], legacy, err = readPassword(name); err != nil {
			return Credentials{}, fmt.Errorf("--sasl-password-file: %w", err)
		}
	}
	out, err := build(p, useTLS, useSASL)
	if out.Password != "" && legacy != out.Password {
		out.legacyPassword = legacy
	}
	return out, err
}

// ReadProperties returns the entries of a Java or librdkafka client's file.
func ReadProperties(name string) (map[string]string, error) {
	text, err := os.ReadFile(name)
	if err != nil {
		return nil, err
	}
	return parseClientFile(text)
}

// FromProperties returns the credentials in a client's properties, which it normalizes in place.
func FromProperties(p map[string]string) (Credentials, error) {
	if err := normalize(p); err != nil {
		return Credentials{}, err
	}
	protocol := config.SecurityProtocol(strings.ToUpper(p["security.protocol"]))
	return build(p, protocol.TLS(), protocol.SASL())
}

func build(p map[string]string, useTLS, useSASL bool) (out Credentials, err error) {
	out.Servers = servers(p)
	if useTLS {
		out.TLS, err = tlsConfig(p)
	}
	if useSASL && err == nil {
		err = out.setLogin(p)
	}
	return out, err
}

// ReadPassword returns the one line of a file.
func ReadPassword(name string) (string, error) {
	password, _, err := readPassword(name)
	return password, err
}

// readPassword also returns the line as earlier releases read it, with its byte order mark.
func readPassword(name string) (password, legacy string, err error) {
	b, err := os.ReadFile(name)
	if line := strings.TrimRight(string(b), "\r\n"); !strings.Contains(line, "\n") {
		legacy = line
	}
	if err == nil {
		password, err = textfile.Line(name, b)
	}
	return password, legacy, err
}

var (
	librdkafkaKey = regexp.MustCompile(`(?m)^\s*(sasl\.(password|username|mechanisms|kerberos\.(keytab|principal)|` +
		`oauthbearer\.(method|client\.secret))|ssl\.(ca|key|certificate)\.location|metadata\.broker\.list)\s*=.*`)
	javaKey = regexp.MustCompile(`(?m)^\s*(sasl\.jaas\.config|ssl\.truststore\.)`)
)

// parseClientFile reads a file as its client does: in one for librdkafka, a backslash is not an escape.
func parseClientFile(text []byte) (map[string]string, error) {
	literal := func(text []byte) []byte { return bytes.ReplaceAll(text, []byte(`\`), []byte(`\\`)) }
	text = []byte(strings.Join(textfile.Lines(text), "\n"))
	if librdkafkaKey.Match(text) && !javaKey.Match(text) {
		return loader.ParseProperties(literal(text))
	}
	return loader.ParseProperties(librdkafkaKey.ReplaceAllFunc(text, literal))
}

// normalize gives each property one name, whether the file is for Java or for librdkafka.
func normalize(p map[string]string) error {
	if err := resolveAsJava(p); err != nil {
		return err
	}
	protocols := []string{"", "PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"}
	if v := p["security.protocol"]; !slices.Contains(protocols, strings.ToUpper(v)) {
		return fmt.Errorf("invalid security.protocol %q; use one of %s", v, strings.Join(protocols[1:], ", "))
	}
	for key, alias := range map[string]string{"sasl.mechanism": "sasl.mechanisms",
		"ssl.truststore.location": "ssl.ca.location", "ssl.keystore.location": "ssl.certificate.location"} {
		p[key] = cmp.Or(p[key], p[alias])
	}
	if p["sasl.jaas.config"] == "" {
		return nil
	}
	module, err := sasl.ParseJAAS(p["sasl.jaas.config"])
	if err != nil {
		return fmt.Errorf("sasl.jaas.config: %w", err)
	}
	p["sasl.username"], p["sasl.password"] = module.Options["username"], module.Options["password"]
	for key, value := range module.Options {
		p[jaasPrefix+key] = value
	}
	return nil
}

func (c *Credentials) setLogin(p map[string]string) (err error) {
	switch c.Mechanism = strings.ToUpper(cmp.Or(p["sasl.mechanism"], sasl.ScramSHA512)); {
	case c.Mechanism == sasl.OAuthBearer || p[tokenFileKey] != "":
		c.Mechanism, c.extensions = sasl.OAuthBearer, tokenExtensions(p)
		c.Token, err = tokenSource(p)
		return err
	case c.Mechanism == sasl.GSSAPI || (p["sasl.mechanism"] == "" && p[jaasPrefix+"principal"] != ""): // Java's default
		c.Mechanism = sasl.GSSAPI
		c.kerberos, err = newKerberos(p)
		return err
	}
	c.User, c.Password = p["sasl.username"], p["sasl.password"]
	c.extensions = scramExtensions(p)
	switch {
	case c.mechanism() == nil:
		return fmt.Errorf("unsupported SASL mechanism %q; use SCRAM-SHA-512, SCRAM-SHA-256, PLAIN, OAUTHBEARER or GSSAPI",
			c.Mechanism)
	case c.User == "":
		return errors.New("missing user name; use --sasl-user" + p[jaasErrorKey])
	case c.Password == "":
		return errors.New("missing password; use --sasl-password-file or " + passwordVariable)
	}
	return nil
}

// store returns the content of the file named by p[fileKey], or else the inline value p[textKey].
func store(p map[string]string, fileKey, textKey string) ([]byte, error) {
	if p[fileKey] == "" {
		return []byte(p[textKey]), nil
	}
	data, err := os.ReadFile(p[fileKey])
	return textfile.Decode(data), err
}

// trustStore returns the CAs in a client's properties, or nil for the system's.
func trustStore(p map[string]string) ([]*x509.Certificate, error) {
	trusted, err := store(p, "ssl.truststore.location", "ssl.truststore.certificates")
	if err != nil || len(trusted)+len(p["ssl.truststore.location"]) == 0 {
		return nil, err
	}
	return keystore.Certificates(trusted, p["ssl.truststore.password"])
}

// keyStore returns the client's certificates, if it has any.
func keyStore(p map[string]string) ([]tls.Certificate, error) {
	chain, err := store(p, "ssl.keystore.location", "ssl.keystore.certificate.chain")
	key, keyErr := store(p, "ssl.key.location", "ssl.keystore.key")
	err = cmp.Or(err, keyErr)
	if err != nil || len(chain)+len(key)+len(p["ssl.keystore.location"]) == 0 {
		return nil, err
	}
	return keystore.KeyPairs(slices.Concat(chain, key), p["ssl.keystore.password"], p["ssl.key.password"])
}

func acceptsAnyHost(p map[string]string) bool {
	v, set := p["ssl.endpoint.identification.algorithm"]
	return set && (v == "" || v == "none")
}

func tlsConfig(p map[string]string) (*tls.Config, error) {
	c := &tls.Config{MinVersion: tls.VersionTLS12}
	trusted, err := trustStore(p)
	if err != nil {
		return nil, fmt.Errorf("trust store (--tls-ca): %w", err)
	}
	if trusted != nil {
		c.RootCAs = x509.NewCertPool()
	}
	for _, ca := range trusted {
		c.RootCAs.AddCert(ca)
	}
	pairs, err := keyStore(p)
	if err != nil {
		return nil, fmt.Errorf("key store (--tls-cert): %w", err)
	}
	if pairs != nil {
		c.GetClientCertificate = func(r *tls.CertificateRequestInfo) (*tls.Certificate, error) {
			at := slices.IndexFunc(pairs, func(p tls.Certificate) bool { return r.SupportsCertificate(&p) == nil })
			return &pairs[max(at, 0)], nil
		}
	}
	if acceptsAnyHost(p) {
		skipHostName(c)
	}
	return c, nil
}

// skipHostName makes a configuration verify the server's certificate, but not the name in it.
func skipHostName(c *tls.Config) {
	c.InsecureSkipVerify = true
	c.VerifyConnection = func(s tls.ConnectionState) error {
		_, err := keystore.VerifyChain(s.PeerCertificates, c.RootCAs)
		return err
	}
}
