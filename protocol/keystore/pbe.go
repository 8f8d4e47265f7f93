package keystore

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/des"
	"crypto/rc4"
	"crypto/x509/pkix"
	"encoding/asn1"
	"errors"
	"fmt"
	"slices"
)

const (
	oidPBES2  = "1.2.840.113549.1.5.13"
	oidJKSKey = "1.3.6.1.4.1.42.2.17.1.1"
)

// scheme is a kind of password-based encryption.
type scheme struct {
	keySize int
	decrypt func(key, iv, data []byte) error      // in place
	derive  func(pbeParams, password, int) []byte // nil for the ciphers of PBES2
}

var schemes = map[string]scheme{
	"2.16.840.1.101.3.4.1.2":  {16, cbc(aes.NewCipher), nil},
	"2.16.840.1.101.3.4.1.22": {24, cbc(aes.NewCipher), nil},
	"2.16.840.1.101.3.4.1.42": {32, cbc(aes.NewCipher), nil},
	"1.2.840.113549.3.7":      {24, cbc(des.NewTripleDESCipher), nil},
	"1.2.840.113549.1.5.3":    {8, cbc(des.NewCipher), pbkdf1Secret},
	"1.3.6.1.4.1.42.2.19.1":   {24, cbc(des.NewTripleDESCipher), jceksSecret},
	"1.2.840.113549.1.12.1.1": {16, decryptRC4, pkcs12Secret},
	"1.2.840.113549.1.12.1.2": {5, decryptRC4, pkcs12Secret},
	"1.2.840.113549.1.12.1.3": {24, cbc(des.NewTripleDESCipher), pkcs12Secret},
	"1.2.840.113549.1.12.1.5": {16, cbc(newRC2), pkcs12Secret},
	"1.2.840.113549.1.12.1.6": {5, cbc(newRC2), pkcs12Secret},
}

func cbc(newCipher func(key []byte) (cipher.Block, error)) func(key, iv, data []byte) error {
	return func(key, iv, data []byte) error {
		block, err := newCipher(key)
		if err != nil || len(iv) != block.BlockSize() || len(data)%len(iv) != 0 {
			return errCorrupt
		}
		cipher.NewCBCDecrypter(block, iv).CryptBlocks(data, data)
		return nil
	}
}

func decryptRC4(key, _, data []byte) error {
	stream, err := rc4.NewCipher(key)
	if err == nil {
		stream.XORKeyStream(data, data)
	}
	return err
}

func unsupported(a pkix.AlgorithmIdentifier) error {
	return fmt.Errorf("unsupported algorithm %s; export the key or store again with AES and SHA-256", a.Algorithm)
}

// protected pairs an algorithm identifier with its output: an encrypted ASN.1 sequence, or a MAC.
type protected struct {
	Algorithm pkix.AlgorithmIdentifier
	Data      []byte
}

type pbes2Params struct{ KDF, Scheme pkix.AlgorithmIdentifier }

// open tries each password and returns the decrypted ASN.1 sequence, or errKeyPassword if none works.
func (e protected) open(passwords ...string) ([]byte, error) {
	for _, text := range slices.Compact(passwords) {
		for _, p := range passwordEncodings(text) {
			plain, err := e.decrypt(p)
			if err != nil && !errors.Is(err, errKeyPassword) {
				return nil, err
			}
			padding, err := asn1.Unmarshal(plain, new([]asn1.RawValue))
			if err == nil && len(padding) <= aes.BlockSize {
				return plain[:len(plain)-len(padding)], nil
			}
		}
	}
	return nil, errKeyPassword
}

func (e protected) decrypt(p password) ([]byte, error) {
	oid := e.Algorithm.Algorithm.String()
	params := e.Algorithm.Parameters.FullBytes
	plain := slices.Clone(e.Data)
	var v1 pbeParams
	var v2 pbes2Params
	s := schemes[oid]
	switch {
	case oid == oidJKSKey:
		return decryptJKSKey(e.Data, p.text)
	case oid == oidPBES2 && decode(params, &v2):
		s = schemes[v2.Scheme.Algorithm.String()]
		if s.decrypt == nil {
			return nil, unsupported(v2.Scheme)
		}
		key, err := deriveKey(v2.KDF, p, s.keySize)
		if err != nil {
			return nil, err
		}
		return plain, s.decrypt(key, v2.Scheme.Parameters.Bytes, plain)
	case s.derive == nil:
		return nil, unsupported(e.Algorithm)
	case !decode(params, &v1):
		return nil, errCorrupt
	case v1.Iterations > maxIterations:
		return nil, errCost
	}
	secret := s.derive(v1, p, s.keySize)
	return plain, s.decrypt(secret[:s.keySize], secret[s.keySize:], plain)
}
