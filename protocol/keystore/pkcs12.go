package keystore

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/pbkdf2"
	"crypto/sha256"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"errors"
	"slices"
	"strings"

	"software.sslmate.com/src/go-pkcs12"
)

const (
	oidData       = "1.2.840.113549.1.7.1"
	oidCertBag    = "1.2.840.113549.1.12.10.1.3"
	oidPBES2      = "1.2.840.113549.1.5.13"
	oidHMACSHA256 = "1.2.840.113549.2.9"
	oidAES256     = "2.16.840.1.101.3.4.1.42"
	// oidTrusted is the attribute with which Java marks a trusted certificate entry.
	oidTrusted = "2.16.840.1.113894.746875.1.1"
)

var errOtherCipher = errors.New("the certificates are not encrypted with AES-256 and HMAC-SHA-256")

// pkcs12Certificates returns what Java trusts: the trusted certificate entries, and the certificate of a key entry
// without the rest of its chain.
func pkcs12Certificates(data []byte, password string) ([]*x509.Certificate, error) {
	certs, err := pkcs12.DecodeTrustStore(data, password)
	if err == nil {
		return certs, nil
	}
	key, first, others, keyErr := pkcs12.DecodeChain(data, password) // also verifies the store's MAC
	if keyErr != nil {
		return nil, pkcs12Error(err)
	}
	all := slices.Insert(others, 0, first)
	own, err := pair(key, all)
	if err != nil {
		return nil, err
	}
	marks, err := trustMarks(data, password)
	if errors.Is(err, errOtherCipher) {
		marks, err = inferTrustMarks(data, password, all, slices.Index(all, own.Leaf)), nil
	}
	if err != nil || len(marks) != len(all) {
		return nil, errors.New("cannot tell which certificates are trusted; use a trust store without a private key")
	}
	for i, c := range all {
		if marks[i] || c == own.Leaf {
			certs = append(certs, c)
		}
	}
	return certs, nil
}

// inferTrustMarks is trustMarks for legacy ciphers. Java writes the key's chain in one piece, which begins at leaf.
// An entry that may as well be part of the chain is not trusted.
func inferTrustMarks(data []byte, password string, all []*x509.Certificate, leaf int) []bool {
	marks := make([]bool, len(all))
	_, err := pkcs12.ToPEM(data, password) //nolint:staticcheck // only its error reveals the attribute
	if err == nil || !strings.HasSuffix(err.Error(), oidTrusted) {
		return marks
	}
	end := leaf + 1
	for end < len(all) && all[end].Subject.String() == all[end-1].Issuer.String() && !all[end].Equal(all[end-1]) {
		end++
	}
	if end-leaf == len(all) { // but one is marked
		end--
	}
	for i := range all {
		marks[i] = i < leaf || i >= end
	}
	return marks
}

// contentInfo and safeBag are from RFC 7292.
type (
	contentInfo struct {
		Type    asn1.ObjectIdentifier
		Content asn1.RawValue `asn1:"tag:0,explicit"`
	}
	safeBag struct {
		Type       asn1.ObjectIdentifier
		Value      asn1.RawValue  `asn1:"tag:0,explicit"`
		Attributes []bagAttribute `asn1:"set,optional"`
	}
	bagAttribute struct{ Type asn1.ObjectIdentifier }
)

// trustMarks reports for each certificate of a store whether it is a trusted entry. The library drops that attribute
// if the store has a key.
func trustMarks(data []byte, password string) (marks []bool, err error) {
	var pfx struct {
		Version int
		Safes   contentInfo
	}
	if _, err := asn1.Unmarshal(data, &pfx); err != nil {
		return nil, err
	}
	safes, err := contents[contentInfo](pfx.Safes, password)
	if err != nil {
		return nil, err
	}
	for _, safe := range safes {
		bags, err := contents[safeBag](safe, password)
		if err != nil {
			return nil, err
		}
		for _, bag := range bags {
			if bag.Type.String() == oidCertBag {
				marks = append(marks,
					slices.ContainsFunc(bag.Attributes, func(a bagAttribute) bool { return a.Type.String() == oidTrusted }))
			}
		}
	}
	return marks, nil
}

func contents[T contentInfo | safeBag](c contentInfo, password string) (list []T, err error) {
	var der []byte
	if c.Type.String() == oidData {
		_, err = asn1.Unmarshal(c.Content.Bytes, &der)
	} else {
		der, err = decryptSafe(c.Content.Bytes, password)
	}
	if err == nil {
		_, err = asn1.Unmarshal(der, &list) // the rest is padding
	}
	return list, err
}

// decryptSafe decrypts what keytool and OpenSSL write by default.
func decryptSafe(der []byte, password string) ([]byte, error) {
	var safe struct {
		Version int
		Info    struct {
			Type      asn1.ObjectIdentifier
			Algorithm pkix.AlgorithmIdentifier
			Content   []byte `asn1:"tag:0"`
		}
	}
	var pbes2 struct {
		KDF struct {
			Type   asn1.ObjectIdentifier
			Params struct {
				Salt       []byte
				Iterations int
				KeyLength  int                      `asn1:"optional"`
				PRF        pkix.AlgorithmIdentifier `asn1:"optional"`
			}
		}
		Cipher struct {
			Type asn1.ObjectIdentifier
			IV   []byte
		}
	}
	if _, err := asn1.Unmarshal(der, &safe); err != nil {
		return nil, err
	}
	_, err := asn1.Unmarshal(safe.Info.Algorithm.Parameters.FullBytes, &pbes2)
	kdf, text := &pbes2.KDF.Params, safe.Info.Content
	if err != nil || safe.Info.Algorithm.Algorithm.String() != oidPBES2 ||
		kdf.PRF.Algorithm.String() != oidHMACSHA256 || pbes2.Cipher.Type.String() != oidAES256 {
		return nil, errOtherCipher
	}
	if len(pbes2.Cipher.IV) != aes.BlockSize || len(text)%aes.BlockSize != 0 {
		return nil, errStorePassword
	}
	key, err := pbkdf2.Key(sha256.New, password, kdf.Salt, kdf.Iterations, 32)
	if err != nil {
		return nil, err
	}
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, err
	}
	plain := make([]byte, len(text))
	cipher.NewCBCDecrypter(block, pbes2.Cipher.IV).CryptBlocks(plain, text)
	return plain, nil
}
