package auth

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/jcmturner/gofork/encoding/asn1"
	"github.com/oiweiwei/gokrb5.fork/v9/asn1tools"
	"github.com/oiweiwei/gokrb5.fork/v9/gssapi"
	"github.com/oiweiwei/gokrb5.fork/v9/iana/chksumtype"
	"github.com/oiweiwei/gokrb5.fork/v9/iana/etypeID"
	"github.com/oiweiwei/gokrb5.fork/v9/iana/flags"
	"github.com/oiweiwei/gokrb5.fork/v9/iana/keyusage"
	"github.com/oiweiwei/gokrb5.fork/v9/keytab"
	"github.com/oiweiwei/gokrb5.fork/v9/messages"
	"github.com/oiweiwei/gokrb5.fork/v9/spnego"
	"github.com/oiweiwei/gokrb5.fork/v9/types"

	"chronik/actors/node/budget"
	"chronik/protocol/principal"
	"chronik/protocol/sasl"
)

const (
	kerberosSkew = 5 * time.Minute
	// maxAuthenticators bounds the logins that are remembered in each period of twice the skew: 10 MiB.
	maxAuthenticators = 250_000
	// noSecurityLayer is the only one offered, as in Kafka: TLS does that job.
	noSecurityLayer = 1
)

var aesTypes = []int32{etypeID.AES128_CTS_HMAC_SHA1_96, etypeID.AES256_CTS_HMAC_SHA1_96,
	etypeID.AES128_CTS_HMAC_SHA256_128, etypeID.AES256_CTS_HMAC_SHA384_192}

// acceptor is the GSSAPI mechanism of a listener (RFC 4752). It belongs to the mechanism's worker.
type acceptor struct {
	service *Service
	name    types.PrincipalName
	realm   string
	rules   principal.KerberosRules
	file    string
	keys    *keytab.Keytab
	readAt  time.Duration // monotonic
}

func (s *Service) kerberos(l *Listener) (*mechanism, error) {
	options, jaas, err := l.loginOptions(sasl.GSSAPI, "Krb5LoginModule")
	if err != nil {
		return nil, err
	}
	if options["keyTab"] == "" || options["principal"] == "" {
		return nil, invalid(jaas, `GSSAPI on listener %s needs Krb5LoginModule required keyTab="FILE" principal="NAME";`,
			l.Name)
	}
	a := &acceptor{service: s, file: options["keyTab"]}
	a.name, a.realm = types.ParseSPNString(options["principal"])
	rules := l.MechanismSetting(sasl.GSSAPI, "sasl.kerberos.principal.to.local.rules")
	if a.rules, err = principal.ParseKerberosRules(rules.Value); err != nil {
		return nil, invalid(rules, "%w", err)
	}
	if err := a.readKeytab(); err != nil {
		return nil, invalid(jaas, "keyTab: %w", err)
	}
	return &mechanism{slow: true, begin: func(remote string) exchange {
		return (&kerberosLogin{acceptor: a, remote: remote}).step
	}}, nil
}

// readKeytab replaces the keys, if the file has an AES key of the node's principal.
func (a *acceptor) readKeytab() error {
	a.readAt = a.service.env.Clock.Monotonic()
	data, err := a.service.env.ReadFile(a.file)
	if err != nil {
		return err
	}
	keys := keytab.New()
	if keys.Unmarshal(data) != nil { // the library's error quotes the file
		return fmt.Errorf("%s is not a keytab", a.file)
	}
	for _, e := range keys.Entries {
		if a.owns(e) && slices.Contains(aesTypes, e.Key.KeyType) {
			a.keys, a.realm = keys, e.Principal.Realm
			return nil
		}
	}
	return fmt.Errorf("%s has no AES key of principal %s", a.file, a.name.PrincipalNameString())
}

// keyVersion returns the version that a ticket names if the keytab has it, or else, like Java, the highest one.
// Keytabs that were made from a password often have the right key under another number.
func (a *acceptor) keyVersion(ticket types.EncryptedData) (version int) {
	for _, e := range a.keys.Entries {
		if !a.owns(e) || e.Key.KeyType != ticket.EType {
			continue
		}
		if int(e.KVNO) == ticket.KVNO {
			return ticket.KVNO
		}
		version = max(version, int(e.KVNO))
	}
	return version
}

// owns reports whether a key belongs to the node's principal.
func (a *acceptor) owns(e keytab.Entry) bool {
	return slices.Equal(e.Principal.Components, a.name.NameString) && (a.realm == "" || e.Principal.Realm == a.realm)
}

// verify checks a client's ticket and authenticator.
func (a *acceptor) verify(message []byte, remote string) (*messages.APReq, error) {
	var token spnego.KRB5Token
	if token.Unmarshal(message) != nil || !token.IsAPReq() {
		return nil, sasl.ErrMalformed
	}
	req, now := &token.APReq, a.service.env.Clock.Monotonic()
	var stale error
	if now-a.readAt > reloadEvery {
		stale = a.readKeytab()
	}
	if req.Ticket.Realm != a.realm || !slices.Contains(aesTypes, req.Ticket.EncPart.EType) {
		return nil, fmt.Errorf("the ticket is not an AES ticket of realm %s", a.realm)
	}
	req.Ticket.EncPart.KVNO = a.keyVersion(req.Ticket.EncPart)
	address, _ := types.GetHostAddress(remote) // without it, only tickets that are bound to addresses fail
	if ok, err := req.Verify(a.keys, kerberosSkew, address, &a.name); !ok {
		return nil, errors.Join(fmt.Errorf("invalid ticket for %s: %w", req.Ticket.SName.PrincipalNameString(), err), stale)
	}
	ticket := &req.Ticket.DecryptedEncPart
	client := ticket.CName.PrincipalNameString() + "@" + ticket.CRealm
	return req, a.service.replays.add(client, req.EncryptedAuthenticator.Cipher, now)
}

// replayCache remembers authenticators for as long as they are valid. Without it, a recorded login could be
// repeated.
type replayCache struct {
	current, previous map[[16]byte]struct{}
	since             time.Duration
	byClient          map[string]int64 // entries of current
}

func (c *replayCache) add(client string, authenticator []byte, now time.Duration) error {
	if c.current == nil || now-c.since > 2*kerberosSkew {
		c.previous = c.current
		c.current = map[[16]byte]struct{}{}
		c.since = now
		c.byClient = map[string]int64{}
	}
	digest := sha256.Sum256(authenticator)
	key := [16]byte(digest[:])
	_, seen := c.current[key]
	if _, earlier := c.previous[key]; seen || earlier {
		return errors.New("the authenticator is a replay")
	}
	if !budget.Fits(client, 1, c.byClient[client], int64(len(c.current)), maxAuthenticators) {
		return errOverloaded
	}
	c.current[key] = struct{}{}
	c.byClient[client]++
	return nil
}

// kerberosLogin is one exchange: the ticket, a proof by the node if the client wants one, and the security layer.
type kerberosLogin struct {
	*acceptor
	remote     string
	name, user string // name is the whole principal
	key        types.EncryptionKey
	sequence   uint32
	offered    bool // the security layer
}

func (k *kerberosLogin) step(message []byte) (o Outcome) {
	switch {
	case k.user == "":
		o.Challenge, o.Err = k.accept(message)
	case !k.offered:
		o.Challenge, o.Err = k.offer()
	default:
		o.Err = k.checkChoice(message)
		o.Done = o.Err == nil
	}
	o.User = cmp.Or(k.user, k.name)
	if o.Err != nil {
		o.Challenge = nil
	}
	return o
}

func (k *kerberosLogin) accept(message []byte) ([]byte, error) {
	req, err := k.verify(message, k.remote)
	if err != nil {
		return nil, err
	}
	// The name is the ticket's, which the KDC vouches for. The authenticator's realm is the client's unverified claim.
	ticket, authenticator := &req.Ticket.DecryptedEncPart, &req.Authenticator
	k.name = ticket.CName.PrincipalNameString() + "@" + ticket.CRealm
	k.key, k.sequence = ticket.Key, uint32(authenticator.SeqNumber)
	if len(authenticator.SubKey.KeyValue) > 0 {
		k.key = authenticator.SubKey
	}
	if !slices.Contains(aesTypes, k.key.KeyType) {
		return nil, errors.New("the session key is not an AES key")
	}
	if k.user, err = k.rules.User(ticket.CName.NameString, ticket.CRealm, k.realm); err != nil {
		return nil, err
	}
	const flagsAt = 20 // in the checksum (RFC 4121)
	sum := authenticator.Cksum
	if (sum.CksumType == chksumtype.GSSAPI && len(sum.Checksum) > flagsAt &&
		sum.Checksum[flagsAt]&gssapi.ContextFlagMutual != 0) || req.APOptions.At(flags.APOptionMutualRequired) == 1 {
		return k.reply(req)
	}
	return k.offer()
}

// reply returns the AP-REP by which the node proves that it has read the ticket.
func (k *kerberosLogin) reply(req *messages.APReq) ([]byte, error) {
	rep, err := messages.NewAPRep(req.Ticket.DecryptedEncPart.Key, messages.EncAPRepPart{
		CTime: req.Authenticator.CTime, Cusec: req.Authenticator.Cusec, SequenceNumber: int64(k.sequence)})
	if err != nil {
		return nil, err
	}
	reply, err := rep.Marshal()
	oid, err2 := asn1.Marshal(gssapi.OIDKRB5.OID())
	return asn1tools.AddASNAppTag(slices.Concat(oid, []byte{2, 0}, reply), 0), errors.Join(err, err2)
}

func (k *kerberosLogin) offer() ([]byte, error) {
	const fromAcceptor = 1
	k.offered = true
	token := gssapi.WrapToken{Flags: fromAcceptor, SndSeqNum: uint64(k.sequence),
		Payload: []byte{noSecurityLayer, 0, 0, 0}}
	if err := token.SetCheckSum(k.key, keyusage.GSSAPI_ACCEPTOR_SEAL); err != nil {
		return nil, err
	}
	token.EC = uint16(len(token.CheckSum))
	return token.Marshal()
}

// checkChoice checks the client's last message: a security layer, a buffer size and an authorization id. As in
// Kafka, the id is ignored and the ticket names the user: Python clients send the service's name there.
func (k *kerberosLogin) checkChoice(message []byte) error {
	if len(message) <= gssapi.HdrLen {
		return sasl.ErrMalformed
	}
	header, body := message[:gssapi.HdrLen], message[gssapi.HdrLen:]
	rotated := int(binary.BigEndian.Uint16(header[6:])) % len(body) // RRC (RFC 4121): set by Windows, ignored by the library
	var token gssapi.WrapToken
	if token.Unmarshal(slices.Concat(header, body[rotated:], body[:rotated]), false) != nil || len(token.Payload) < 4 {
		return sasl.ErrMalformed
	}
	if ok, _ := token.Verify(k.key, keyusage.GSSAPI_INITIATOR_SEAL); !ok { // its error reveals the correct checksum
		return errors.New("the client's last message has a wrong checksum")
	}
	if token.Payload[0]&noSecurityLayer == 0 {
		return errors.New("the client wants a security layer; use SASL_SSL for encryption")
	}
	return nil
}
