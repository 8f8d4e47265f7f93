package accesscmd

import (
	"cmp"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
	"unicode/utf16"

	"chronik/cmd/chronik-server/credentials"
	"chronik/cmd/chronik-server/internal/term"
	"chronik/protocol/provision"
	"chronik/protocol/sasl"
	"chronik/protocol/textfile"
)

// The files of a securityDir. Each user also has NAME.password and two client files.
const (
	progressFile = "progress.json"
	caFile       = "ca.crt"
	caKeyFile    = "ca.key"      // with the certificate; deleted once the cluster has it
	nextCAFile   = "next-ca.key" // likewise, between --new-ca and --switch-ca
	secretFile   = "cluster.secret"
)

// securityDir is where `cluster secure` keeps what it generates. A secret is durable before any node gets it, and is
// never replaced, so that a run can be repeated after a crash at any point.
type securityDir struct {
	path     string
	progress secureProgress // zero until create
}

type secureProgress struct {
	ClusterID     string `json:"ClusterID"`
	Administrator string `json:"Administrator"`
	// Enabled is set once the cluster has the CA. From then on the command never uses plaintext.
	Enabled bool `json:"Enabled"`
}

// openSecurityDir reads a directory, which need not exist.
func openSecurityDir(path string) (d *securityDir, err error) {
	d = &securityDir{}
	if d.path, err = filepath.Abs(path); err != nil {
		return nil, err
	}
	if strings.ContainsAny(d.path, "\r\n") {
		return nil, errors.New("the path has a line break")
	}
	b, err := d.read(progressFile)
	if errors.Is(err, fs.ErrNotExist) {
		entries, _ := os.ReadDir(d.path)
		if slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return !strings.HasPrefix(e.Name(), ".new-") }) {
			return nil, fmt.Errorf("%s has other files; name a new directory", d.path)
		}
		return d, nil
	}
	if err == nil {
		err = cmp.Or(json.Unmarshal(b, &d.progress), checkFileUser(d.progress.Administrator))
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", d.file(progressFile), err)
	}
	return d, nil
}

// checkFileUser returns an error for a user name that cannot be part of a file name, or of a client file.
func checkFileUser(name string) error {
	const letters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
	switch {
	case name == "" || len(name) > 100 || strings.Trim(name, letters+"._-@") != "" || !strings.Contains(letters, name[:1]):
		return fmt.Errorf("invalid user name %q; use up to 100 letters, digits and . _ - @, beginning with a letter "+
			"or digit", name)
	case name == "ANONYMOUS":
		return errors.New("the user name ANONYMOUS is reserved")
	}
	return nil
}

func (d *securityDir) file(name string) string { return filepath.Join(d.path, name) }

func (d *securityDir) has(name string) bool {
	_, err := os.Stat(d.file(name))
	return err == nil
}

// write durably writes a file that only its owner can read. place is os.Rename to replace an existing file, or os.Link to
// keep it.
func (d *securityDir) write(name string, content []byte, place func(from, to string) error) error {
	f, err := os.CreateTemp(d.path, ".new-")
	if err != nil {
		return err
	}
	defer func() { _ = os.Remove(f.Name()) }()
	_, err = f.Write(content)
	if err = cmp.Or(err, f.Sync(), f.Close()); err != nil {
		return err
	}
	err = place(f.Name(), d.file(name))
	if err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	return syncDirectory(d.path)
}

func syncDirectory(path string) error {
	dir, err := os.Open(path)
	if err != nil {
		return err
	}
	return cmp.Or(dir.Sync(), dir.Close())
}

func (d *securityDir) save(p secureProgress) error {
	b, err := json.Marshal(p)
	if err == nil {
		err = d.write(progressFile, append(b, '\n'), os.Rename)
	}
	if err == nil {
		d.progress = p
	}
	return err
}

// secret reads a one-line secret from a file, first creating the file with a random secret if it does not exist.
func (d *securityDir) secret(name string) (string, error) {
	if !d.has(name) {
		if err := d.write(name, []byte(rand.Text()+rand.Text()+"\n"), os.Link); err != nil {
			return "", err
		}
	}
	return credentials.ReadPassword(d.file(name))
}

// create adds what the directory lacks, and returns the setup for the cluster.
func (d *securityDir) create(clusterID, administrator string) (*provision.Setup, error) {
	if err := cmp.Or(os.MkdirAll(d.path, 0o700), syncDirectory(filepath.Dir(d.path))); err != nil {
		return nil, err
	}
	if err := d.save(secureProgress{ClusterID: clusterID, Administrator: administrator}); err != nil {
		return nil, err
	}
	setup := &provision.Setup{Administrator: administrator}
	if err := d.createCA(setup); err != nil {
		return nil, err
	}
	password, err := d.secret(administrator + ".password")
	if err != nil {
		return nil, err
	}
	for _, h := range sasl.Hashes {
		salt := make([]byte, sasl.SaltSize)
		_, _ = rand.Read(salt) // never fails
		salted, err := h.SaltPassword(password, salt, sasl.MinIterations)
		if err != nil {
			return nil, err
		}
		setup.Credentials = append(setup.Credentials, sasl.NewCredential(h, salt, salted, sasl.MinIterations))
	}
	return setup, setup.Validate(time.Now())
}

func (d *securityDir) createCA(setup *provision.Setup) error {
	if err := d.loadCA(caKeyFile, setup); err != nil {
		return err
	}
	return d.write(caFile, certificatePEM(setup.Certificate), os.Rename)
}

func certificatePEM(der []byte) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
}

// loadCA reads a CA from a file into setup, first creating the file with a new CA if it does not exist.
func (d *securityDir) loadCA(name string, setup *provision.Setup) error {
	certificate, key, err := provision.NewCA(d.progress.ClusterID, time.Now())
	if err != nil {
		return err
	}
	pair := slices.Concat(certificatePEM(certificate), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}))
	if err := d.write(name, pair, os.Link); err != nil {
		return err
	}
	if pair, err = d.read(name); err != nil {
		return err
	}
	first, rest := pem.Decode(pair)
	second, _ := pem.Decode(rest)
	if first == nil || second == nil {
		return fmt.Errorf("%s is corrupt; delete it", d.file(name))
	}
	setup.Certificate, setup.Key = first.Bytes, second.Bytes
	return nil
}

// read returns the content of a file with its encoding and line endings normalized, since an editor may have changed them.
func (d *securityDir) read(name string) ([]byte, error) {
	data, err := os.ReadFile(d.file(name))
	return []byte(strings.Join(textfile.Lines(data), "\n")), err
}

// markEnabled records that the cluster has received the setup, and deletes the local copy of the CA's key.
func (d *securityDir) markEnabled() error {
	if p := d.progress; !p.Enabled {
		p.Enabled = true
		if err := d.save(p); err != nil {
			return err
		}
	}
	if err := os.Remove(d.file(caKeyFile)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// login returns a user's credentials.
func (d *securityDir) login(user string) (c credentials.Credentials, err error) {
	ca, err := d.read(caFile)
	if err != nil {
		return c, err
	}
	c.TLS = &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: x509.NewCertPool()}
	if !c.TLS.RootCAs.AppendCertsFromPEM(ca) {
		return c, fmt.Errorf("%s has no certificate", d.file(caFile))
	}
	c.Mechanism, c.User = sasl.ScramSHA512, user
	c.Password, err = credentials.ReadPassword(d.file(user + ".password"))
	return c, err
}

func javaFile(user string) string       { return user + ".java.properties" }
func librdkafkaFile(user string) string { return user + ".librdkafka.properties" }

// writeClientFiles writes a user's settings for Java clients and for librdkafka.
func (d *securityDir) writeClientFiles(user string, servers []string) error {
	c, err := d.login(user)
	if err != nil {
		return err
	}
	ca, err := d.read(caFile)
	if err != nil {
		return err
	}
	common := "# Generated by `chronik-server cluster secure`, which overwrites changes. This file has a password.\n" +
		"bootstrap.servers=" + term.Printable(strings.Join(servers, ",")) + "\n" +
		"security.protocol=SASL_SSL\nsasl.mechanism=" + c.Mechanism + "\n"
	quoted := javaValue(strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\r", `\r`).Replace(c.Password))
	java := common + "sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required " +
		`username="` + user + `" password="` + quoted + `";` + "\n" +
		"ssl.truststore.type=PEM\nssl.truststore.certificates=" + javaValue(string(ca)) + "\n"
	librdkafka := common + "sasl.username=" + user + "\nsasl.password=" + c.Password + "\n" +
		"ssl.ca.location=" + d.file(caFile) + "\nssl.endpoint.identification.algorithm=https\n"
	if !fitsLibrdkafka(c.Password) || !fitsLibrdkafka(d.file(caFile)) {
		return cmp.Or(d.write(javaFile(user), []byte(java), os.Rename),
			fmt.Errorf("cannot write %s: the password and the directory's path must have at most %d bytes, no line "+
				"break, and no space at either end", librdkafkaFile(user), maxLibrdkafkaValue))
	}
	return cmp.Or(d.write(javaFile(user), []byte(java), os.Rename),
		d.write(librdkafkaFile(user), []byte(librdkafka), os.Rename))
}

// maxLibrdkafkaValue keeps a line within the 512 bytes that kcat reads.
const maxLibrdkafkaValue = 480

// fitsLibrdkafka reports whether a value can be written to a librdkafka properties file, which has no escape syntax.
func fitsLibrdkafka(value string) bool {
	return len(value) <= maxLibrdkafkaValue && value == strings.TrimSpace(value) && !strings.ContainsAny(value, "\r\n\x00")
}

// javaValue escapes the value of a property. Java reads these files as ISO 8859-1.
func javaValue(text string) string {
	var b []byte
	for _, unit := range utf16.Encode([]rune(text)) {
		switch {
		case unit == '\\':
			b = append(b, `\\`...)
		case unit == '\n':
			b = append(b, `\n`...)
		case unit < ' ' || unit > '~':
			b = fmt.Appendf(b, `\u%04x`, unit)
		default:
			b = append(b, byte(unit))
		}
	}
	return string(b)
}
