package keystore

import (
	"crypto/hmac"
	"crypto/x509/pkix"
	"encoding/asn1"
	"errors"
	"slices"
)

const (
	oidData            = "1.2.840.113549.1.7.1"
	oidKeyBag          = "1.2.840.113549.1.12.10.1.1"
	oidEncryptedKeyBag = "1.2.840.113549.1.12.10.1.2"
	oidCertBag         = "1.2.840.113549.1.12.10.1.3"
	oidAlias           = "1.2.840.113549.1.9.20"
	oidKeyID           = "1.2.840.113549.1.9.21"
	oidPBMAC1          = "1.2.840.113549.1.5.14"
	// oidTrusted is the attribute with which Java marks a trusted certificate entry.
	oidTrusted = "2.16.840.1.113894.746875.1.1"
)

// These are from RFC 7292.
type (
	contentInfo struct {
		Type    asn1.ObjectIdentifier
		Content asn1.RawValue `asn1:"tag:0,explicit"`
	}
	macData struct {
		MAC        protected
		Salt       []byte
		Iterations int `asn1:"optional,default:1"`
	}
	safeBag struct {
		Type       asn1.ObjectIdentifier
		Value      asn1.RawValue `asn1:"tag:0,explicit"`
		Attributes []struct {
			Type   asn1.ObjectIdentifier
			Values []asn1.RawValue `asn1:"set"`
		} `asn1:"set,optional"`
	}
)

// attribute returns the encoded value of an attribute, or "".
func (b *safeBag) attribute(oid string) string {
	for _, a := range b.Attributes {
		if a.Type.String() == oid && len(a.Values) > 0 {
			return string(a.Values[0].Bytes)
		}
	}
	return ""
}

// decode reports whether der begins with a value of out's type.
func decode[T any](der []byte, out *T) bool {
	_, err := asn1.Unmarshal(der, out)
	return err == nil
}

// readPKCS12 reads a store. As in Java, its MAC is checked only if there is a password.
func readPKCS12(data []byte, text string) (*store, error) {
	var pfx struct {
		Version int
		Safes   contentInfo
		MAC     macData `asn1:"optional"`
	}
	var content []byte
	var safes []contentInfo
	if !decode(data, &pfx) || !decode(pfx.Safes.Content.Bytes, &content) || !decode(content, &safes) {
		return nil, errors.New("corrupt store, or not PKCS12 in DER; rewrite it with keytool -importkeystore")
	}
	if text != "" && pfx.MAC.MAC.Algorithm.Algorithm != nil {
		if err := pfx.MAC.verify(content, passwordEncodings(text)[0]); err != nil {
			return nil, err
		}
	}
	var bags []safeBag
	for _, safe := range safes {
		more, err := safe.bags(text)
		if err != nil {
			return nil, err
		}
		bags = append(bags, more...)
	}
	return storeOfBags(bags)
}

func (m *macData) verify(content []byte, p password) (err error) {
	algorithm := m.MAC.Algorithm
	var key []byte
	if algorithm.Algorithm.String() == oidPBMAC1 {
		var params pbes2Params
		if !decode(algorithm.Parameters.FullBytes, &params) {
			return errCorrupt
		}
		if key, err = deriveKey(params.KDF, p, 0); err != nil {
			return err
		}
		algorithm = params.Scheme
	}
	h := hashes[algorithm.Algorithm.String()]
	switch {
	case h == nil:
		return unsupported(algorithm)
	case m.Iterations > maxIterations:
		return errCost
	case key == nil:
		key = pbeParams{m.Salt, m.Iterations}.pkcs12Key(h, p, purposeMAC, h().Size())
	}
	mac := hmac.New(h, key)
	mac.Write(content)
	if !hmac.Equal(mac.Sum(nil), m.MAC.Data) {
		return errStorePassword
	}
	return nil
}

func (c *contentInfo) bags(text string) (bags []safeBag, err error) {
	var der []byte
	var safe struct {
		Version int
		Info    struct {
			Type      asn1.ObjectIdentifier
			Algorithm pkix.AlgorithmIdentifier
			Content   []byte `asn1:"tag:0"`
		}
	}
	if c.Type.String() == oidData && decode(c.Content.Bytes, &der) && decode(der, &bags) {
		return bags, nil
	}
	if !decode(c.Content.Bytes, &safe) {
		return nil, errCorrupt
	}
	der, err = protected{safe.Info.Algorithm, safe.Info.Content}.open(text)
	if errors.Is(err, errKeyPassword) || (err == nil && !decode(der, &bags)) {
		return nil, errStorePassword
	}
	return bags, err
}

// storeOfBags matches keys with their certificates. Any other certificate is trusted only if it is marked so.
func storeOfBags(bags []safeBag) (*store, error) {
	s := &store{}
	var keys, certificates []safeBag
	for _, bag := range bags {
		switch bag.Type.String() {
		case oidKeyBag, oidEncryptedKeyBag:
			keys = append(keys, bag)
		case oidCertBag:
			var c contentInfo
			var der []byte
			if !decode(bag.Value.Bytes, &c) || !decode(c.Content.Bytes, &der) {
				return nil, errCorrupt
			}
			certificates, s.loose = append(certificates, bag), append(s.loose, der)
			if bag.attribute(oidTrusted) != "" {
				s.trusted = append(s.trusted, der)
			}
		}
	}
	for _, bag := range keys {
		key := keyEntry{alias: bag.attribute(oidAlias), der: bag.Value.Bytes, encrypted: bag.Type.String() != oidKeyBag}
		if at := certificateOf(bag, certificates, len(keys) == 1); at >= 0 {
			key.chain = [][]byte{s.loose[at]}
		}
		s.keys = append(s.keys, key)
	}
	return s, nil
}

// certificateOf returns the index of a key's certificate, or -1. Key ids are not always unique, or present.
func certificateOf(key safeBag, certificates []safeBag, onlyKey bool) int {
	for _, attributes := range [][]string{{oidKeyID, oidAlias}, {oidKeyID}, {oidAlias}} {
		for at, c := range certificates {
			differs := func(oid string) bool { return key.attribute(oid) == "" || key.attribute(oid) != c.attribute(oid) }
			if !slices.ContainsFunc(attributes, differs) {
				return at
			}
		}
	}
	if onlyKey && len(certificates) > 0 && key.attribute(oidKeyID)+certificates[0].attribute(oidKeyID) == "" {
		return 0
	}
	return -1
}
