package jsontree

import (
	"cmp"
	"math/big"
	"strconv"
	"strings"
)

// Decimal is the exact number Sign × Digits × 10^Exp. Unlike with big.Rat, a huge exponent costs nothing.
// Equal numbers have equal Decimals.
type Decimal struct {
	Sign   int
	Digits string // without leading or trailing zeros
	Exp    int
}

// ParseDecimal converts a valid JSON number.
func ParseDecimal(s string) Decimal {
	d := Decimal{Sign: 1}
	if s[0] == '-' {
		d.Sign, s = -1, s[1:]
	}
	if i := strings.IndexAny(s, "eE"); i >= 0 {
		exp, _ := strconv.ParseInt(s[i+1:], 10, 31) // saturates
		d.Exp, s = int(exp), s[:i]
	}
	whole, fraction, _ := strings.Cut(s, ".")
	s = strings.TrimLeft(whole+fraction, "0")
	if s == "" {
		return Decimal{}
	}
	d.Digits = strings.TrimRight(s, "0")
	d.Exp += len(s) - len(d.Digits) - len(fraction)
	return d
}

// Cmp returns -1, 0 or 1 if d is less than, equal to or greater than o.
func (d Decimal) Cmp(o Decimal) int {
	if d.Sign != o.Sign {
		return cmp.Compare(d.Sign, o.Sign)
	}
	return d.Sign * cmp.Or(cmp.Compare(len(d.Digits)+d.Exp, len(o.Digits)+o.Exp), strings.Compare(d.Digits, o.Digits))
}

// Int returns d if it is an integer of at most so many digits, and otherwise nil.
func (d Decimal) Int(digits int) *big.Int {
	if d.Sign == 0 {
		return new(big.Int)
	}
	if d.Exp < 0 || len(d.Digits)+d.Exp > digits {
		return nil
	}
	n, _ := new(big.Int).SetString(d.Digits+strings.Repeat("0", d.Exp), 10)
	if d.Sign < 0 {
		n.Neg(n)
	}
	return n
}

// MultipleOf reports whether d is a multiple of o, which is not zero. The cost is quadratic in the digits.
func (d Decimal) MultipleOf(o Decimal) bool {
	if d.Sign == 0 || d.Exp < o.Exp {
		return d.Sign == 0
	}
	// Further zeros add only factors of 2 and 5, of which o has fewer than four for each digit.
	zeros := min(d.Exp-o.Exp, 4*len(o.Digits))
	a, _ := new(big.Int).SetString(d.Digits+strings.Repeat("0", zeros), 10)
	b, _ := new(big.Int).SetString(o.Digits, 10)
	return a.Mod(a, b).Sign() == 0
}
