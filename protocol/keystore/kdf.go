package keystore

import (
	"bytes"
	"cmp"
	"crypto/md5"
	"crypto/pbkdf2"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"crypto/x509/pkix"
	"encoding/binary"
	"hash"
	"slices"
	"unicode/utf16"

	"golang.org/x/crypto/scrypt"
)

const (
	oidPBKDF2   = "1.2.840.113549.1.5.12"
	oidScrypt   = "1.3.6.1.4.1.11591.4.11"
	oidHMACSHA1 = "1.2.840.113549.2.7"

	maxIterations = 5_000_000 // as in Java
	maxScryptCost = 1 << 20   // 128 MiB
	maxKeySize    = 64
)

// hashes maps the OID of a hash function, and that of its HMAC, to the function.
var hashes = map[string]func() hash.Hash{
	"1.3.14.3.2.26": sha1.New, oidHMACSHA1: sha1.New,
	"2.16.840.1.101.3.4.2.4": sha256.New224, "1.2.840.113549.2.8": sha256.New224,
	"2.16.840.1.101.3.4.2.1": sha256.New, "1.2.840.113549.2.9": sha256.New,
	"2.16.840.1.101.3.4.2.2": sha512.New384, "1.2.840.113549.2.10": sha512.New384,
	"2.16.840.1.101.3.4.2.3": sha512.New, "1.2.840.113549.2.11": sha512.New,
	"2.16.840.1.101.3.4.2.5": sha512.New512_224, "1.2.840.113549.2.12": sha512.New512_224,
	"2.16.840.1.101.3.4.2.6": sha512.New512_256, "1.2.840.113549.2.13": sha512.New512_256,
}

// password is a password as UTF-8, and as PKCS12 encodes it.
type password struct {
	text string
	bmp  []byte
}

// passwordEncodings returns the possible encodings of a password. Programs disagree on whether an empty one has a terminator, and
// Java gives the ciphers of PKCS12 only the low seven bits of each UTF-8 byte.
func passwordEncodings(text string) []password {
	all := []password{{text, utf16BE(text + "\x00")}}
	if text == "" {
		all = append(all, password{})
	}
	masked := []byte(text)
	for i := range masked {
		masked[i] &= 0x7f
	}
	if string(masked) != text {
		all = append(all, password{text, utf16BE(string(masked) + "\x00")})
	}
	return all
}

func utf16BE(text string) (out []byte) {
	for _, c := range utf16.Encode([]rune(text)) {
		out = binary.BigEndian.AppendUint16(out, c)
	}
	return out
}

// deriveKey runs the key derivation of PBES2 or PBMAC1. If size is 0, the key size comes from the KDF's parameters.
func deriveKey(kdf pkix.AlgorithmIdentifier, p password, size int) ([]byte, error) {
	switch kdf.Algorithm.String() {
	case oidPBKDF2:
		var x struct {
			Salt       []byte
			Iterations int
			Size       int                      `asn1:"optional"`
			PRF        pkix.AlgorithmIdentifier `asn1:"optional"`
		}
		if !decode(kdf.Parameters.FullBytes, &x) || x.Size > maxKeySize {
			return nil, errCorrupt
		}
		if x.Iterations > maxIterations {
			return nil, errCost
		}
		h := hashes[cmp.Or(x.PRF.Algorithm.String(), oidHMACSHA1)]
		if h == nil {
			return nil, unsupported(x.PRF)
		}
		return pbkdf2.Key(h, p.text, x.Salt, x.Iterations, cmp.Or(size, x.Size))
	case oidScrypt:
		var x struct {
			Salt    []byte
			N, R, P int
		}
		if !decode(kdf.Parameters.FullBytes, &x) || min(x.R, x.P, size) < 1 {
			return nil, errCorrupt
		}
		if x.N > maxScryptCost/x.R/x.P {
			return nil, errCost
		}
		return scrypt.Key([]byte(p.text), x.Salt, x.N, x.R, x.P, size)
	}
	return nil, unsupported(kdf)
}

// pbeParams are the parameters of the schemes that precede PBES2.
type pbeParams struct {
	Salt       []byte
	Iterations int
}

// iterate hashes input, and then each digest, always followed by suffix.
func (x pbeParams) iterate(h hash.Hash, input, suffix []byte) []byte {
	digest := slices.Clone(input)
	for range max(x.Iterations, 1) {
		h.Reset()
		h.Write(digest)
		h.Write(suffix)
		digest = h.Sum(digest[:0])
	}
	return digest
}

// What pkcs12Key derives.
const (
	purposeKey = 1 + iota
	purposeIV
	purposeMAC
)

// pkcs12Key implements RFC 7292, appendix B.2.
func (x pbeParams) pkcs12Key(newHash func() hash.Hash, p password, purpose byte, size int) (key []byte) {
	h := newHash()
	width := h.BlockSize()
	fill := func(b []byte) []byte {
		out := slices.Clone(b)
		for len(out)%width != 0 {
			out = append(out, out[len(out)-len(b)])
		}
		return out
	}
	input := slices.Concat(fill([]byte{purpose}), fill(x.Salt), fill(p.bmp))
	for len(key) < size {
		digest := x.iterate(h, input, nil)
		key = append(key, digest...)
		for block := range slices.Chunk(input[width:], width) {
			carry := 1
			for i := width - 1; i >= 0; i-- {
				carry += int(block[i]) + int(digest[i%len(digest)])
				block[i], carry = byte(carry), carry>>8
			}
		}
	}
	return key[:size]
}

// The following return a key of some size, followed by an IV of 8 bytes.

func pkcs12Secret(x pbeParams, p password, size int) []byte {
	return append(x.pkcs12Key(sha1.New, p, purposeKey, size), x.pkcs12Key(sha1.New, p, purposeIV, 8)...)
}

func pbkdf1Secret(x pbeParams, p password, _ int) []byte {
	return x.iterate(md5.New(), append([]byte(p.text), x.Salt...), nil)
}

func jceksSecret(x pbeParams, p password, _ int) []byte {
	first, second := slices.Clone(x.Salt[:len(x.Salt)/2]), x.Salt[len(x.Salt)/2:]
	if bytes.Equal(first, second) {
		slices.Reverse(first)
	}
	return append(x.iterate(md5.New(), first, []byte(p.text)), x.iterate(md5.New(), second, []byte(p.text))...)
}
