package budget

import (
	"strings"
	"sync"
)

// NoPrefix is the Prefix of names that are generated from their first character on, such as UUIDs.
const NoPrefix = "(none)"

// Prefix returns a name up to its first word that looks generated: a number, or a long word with a digit. The ids that
// one application generates share a prefix, which identifies it even if all clients are the same user.
func Prefix(name string) string {
	const digits, separators, shortWord = "0123456789", "-_.:/ ", 4
	for start := 0; start < len(name); {
		word := name[start:]
		if end := strings.IndexAny(word, separators); end >= 0 {
			word = word[:end]
		}
		stem := strings.TrimRight(word, digits)
		leading := start == 0 && word != name
		short := len(word) <= shortWord && (stem != "" || leading) // as in k8s, v2 and 360-view
		if short || !strings.ContainsAny(word, digits) {
			start += len(word) + 1
			continue
		}
		if hex := strings.Trim(stem, "abcdefABCDEF") == ""; !hex && !strings.ContainsAny(stem, digits) { // as in worker17
			start += len(stem)
		}
		if start == 0 {
			return NoPrefix
		}
		return name[:start]
	}
	return name
}

// largePrefix is the number of bytes from which a prefix can be the cause of a shortage.
const largePrefix = 64 << 10

// prefixes counts bytes by prefix. It is safe for concurrent use.
type prefixes struct {
	mu    sync.Mutex
	bytes map[string]int64
	large map[string]bool // so that no admission has to scan all prefixes
}

func (p *prefixes) add(prefix string, n int64) {
	if prefix == "" || n == 0 {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.bytes == nil {
		p.bytes, p.large = map[string]int64{}, map[string]bool{}
	}
	held := p.bytes[prefix] + n
	p.bytes[prefix] = held
	if held >= largePrefix {
		p.large[prefix] = true
	} else {
		delete(p.large, prefix)
	}
	if held == 0 {
		delete(p.bytes, prefix)
	}
}

// excessOver returns the sum of the bytes by which large prefixes exceed the given one.
func (p *prefixes) excessOver(prefix string) (excess int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	own := p.bytes[prefix]
	for other := range p.large {
		excess += max(0, p.bytes[other]-own)
	}
	return excess
}

func (p *prefixes) largest() (most Holder) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for prefix := range p.large {
		most = most.OrLarger(Holder{prefix, p.bytes[prefix]})
	}
	return most
}

// Holder is a user or a prefix, with the amount that it holds.
type Holder struct {
	Name   string
	Amount int64
}

// OrLarger returns the holder of the larger amount. Names break a tie, so that the result does not depend on map order.
func (h Holder) OrLarger(other Holder) Holder {
	if other.Amount > h.Amount || (other.Amount == h.Amount && other.Name < h.Name) {
		return other
	}
	return h
}
