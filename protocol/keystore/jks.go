package keystore

import (
	"bytes"
	"crypto/sha1"
	"crypto/subtle"
	"slices"

	"golang.org/x/crypto/cryptobyte"
)

// The kinds of entries of JKS and JCEKS, which have the same layout.
const (
	jksPrivateKey = 1 + iota
	jksTrusted
	jksSecretKey
)

// readJKS reads a JKS or JCEKS store. As in Java, its digest is checked only if there is a password.
func readJKS(data []byte, password string) (*store, error) {
	end := max(0, len(data)-sha1.Size)
	digest := sha1.Sum(slices.Concat(utf16BE(password), []byte("Mighty Aphrodite"), data[:end]))
	if password != "" && !bytes.Equal(digest[:], data[end:]) {
		return nil, errStorePassword
	}
	r := &jksReader{String: data[:end]}
	var count uint32
	ok := r.Skip(4) && r.ReadUint32(&r.version) && r.ReadUint32(&count)
	for ; ok && count > 0; count-- {
		ok = r.entry()
	}
	if !ok || !r.Empty() {
		return nil, errCorrupt
	}
	return &r.store, nil
}

// jksReader parses the entries of a JKS or JCEKS store. Its methods return false on truncated or malformed data.
type jksReader struct {
	cryptobyte.String
	version uint32
	store   store
}

func (r *jksReader) entry() bool {
	const timestampSize = 8
	var kind, length uint32
	var alias cryptobyte.String
	if !r.ReadUint32(&kind) || !r.ReadUint16LengthPrefixed(&alias) || !r.Skip(timestampSize) {
		return false
	}
	switch kind {
	case jksPrivateKey:
		key := keyEntry{alias: string(alias), encrypted: true}
		ok := r.array(&key.der) && r.ReadUint32(&length)
		for ; ok && length > 0; length-- {
			ok = r.certificate(&key.chain)
		}
		r.store.keys = append(r.store.keys, key)
		return ok
	case jksTrusted:
		return r.certificate(&r.store.trusted)
	case jksSecretKey:
		return r.skipSealedObject()
	}
	return false
}

func (r *jksReader) array(out *[]byte) bool {
	var n uint32
	return r.ReadUint32(&n) && r.ReadBytes(out, int(n))
}

func (r *jksReader) skipText() bool { return r.ReadUint16LengthPrefixed(new(cryptobyte.String)) }

func (r *jksReader) certificate(list *[][]byte) bool {
	var der []byte
	ok := (r.version == 1 || r.skipText()) && r.array(&der)
	*list = append(*list, der)
	return ok
}

// skipSealedObject skips a serialized javax.crypto.SealedObject: class descriptions, two byte arrays and two strings.
func (r *jksReader) skipSealedObject() bool {
	const (
		arrayClass      = "ur\x00\x02[B"
		restOfClass     = 13
		referenceTag    = 0x71
		handleSize      = 4
		secondArrayHead = 2 + handleSize
	)
	_, rest, ok := bytes.Cut(r.String, []byte(arrayClass))
	r.String = rest
	ok = ok && r.Skip(restOfClass) && r.array(new([]byte)) && r.Skip(secondArrayHead) && r.array(new([]byte))
	for range 2 {
		var tag uint8
		ok = ok && r.ReadUint8(&tag) && ((tag == referenceTag && r.Skip(handleSize)) || r.skipText())
	}
	return ok
}

// decryptJKSKey decrypts a JKS private key. data consists of a salt, the key XORed with a SHA-1 keystream, and a checksum.
func decryptJKSKey(data []byte, password string) ([]byte, error) {
	if len(data) < 2*sha1.Size {
		return nil, errCorrupt
	}
	secret, end := utf16BE(password), len(data)-sha1.Size
	stream, key := [sha1.Size]byte(data), slices.Clone(data[sha1.Size:end])
	for chunk := range slices.Chunk(key, sha1.Size) {
		stream = sha1.Sum(slices.Concat(secret, stream[:]))
		subtle.XORBytes(chunk, chunk, stream[:])
	}
	if sha1.Sum(slices.Concat(secret, key)) != [sha1.Size]byte(data[end:]) {
		return nil, errKeyPassword
	}
	return key, nil
}
