package coordinator

import "encoding/binary"

// Packer builds Idle.Packed.
type Packer []byte

// Ints appends numbers. Those near zero take one byte.
func (p *Packer) Ints(numbers ...int64) {
	for _, n := range numbers {
		*p = binary.AppendVarint(*p, n)
	}
}

// Text appends a string and its length.
func (p *Packer) Text(s string) {
	p.Ints(int64(len(s)))
	*p = append(*p, s...)
}

// Unpacker is the unread rest of a Packer's output. It does not check its input, which never leaves the process.
type Unpacker string

// Int reads a number.
func (u *Unpacker) Int() int64 {
	n, size := binary.Varint([]byte((*u)[:min(len(*u), binary.MaxVarintLen64)]))
	if size <= 0 {
		panic("BUG: packed state is truncated")
	}
	*u = (*u)[size:]
	return n
}

// Text reads a string, which shares the memory of the input.
func (u *Unpacker) Text() string {
	n := u.Int()
	s := (*u)[:n]
	*u = (*u)[n:]
	return string(s)
}
