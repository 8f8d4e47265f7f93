package recordview

import (
	"cmp"
	"math/big"
	"strconv"
	"strings"
)

const (
	maxDigits      = 400 // and the largest exponent: enough for any double
	quotientDigits = 30  // decimal places of a quotient that does not terminate
)

// number is the text of a JSON number.
type number string

func integer(n int64) number { return number(strconv.FormatInt(n, 10)) }

// parseDecimal parses a decimal number exactly. It refuses other bases, and lengths or exponents beyond maxDigits.
func parseDecimal(text string) (*big.Rat, bool) {
	if len(text) > maxDigits || strings.Trim(text, "0123456789+-.eE") != "" {
		return nil, false
	}
	if at := strings.IndexAny(text, "eE"); at >= 0 {
		if exponent, err := strconv.Atoi(text[at+1:]); err != nil || exponent < -maxDigits || exponent > maxDigits {
			return nil, false
		}
	}
	return new(big.Rat).SetString(text)
}

func parseLiteral(text string) (number, bool) {
	r, ok := parseDecimal(strings.ReplaceAll(text, "_", ""))
	if !ok {
		return "", false
	}
	return numberOf(r), true
}

func numberOf(r *big.Rat) number {
	places, exact := r.FloatPrec()
	if !exact {
		places += quotientDigits
	}
	return number(r.FloatString(places))
}

// digits returns the text of a number or a string: keys and headers have their numbers as strings.
func digits(x operand) string {
	switch x := x.(type) {
	case int:
		return strconv.Itoa(x)
	case number:
		return string(x)
	case instant:
		return string(x.count)
	case string:
		return x
	}
	return ""
}

// decimal returns nil if x is not a number.
func (e *evaluation) decimal(x operand) *big.Rat {
	r, ok := parseDecimal(digits(x))
	if !ok {
		if _, is := x.(number); is {
			e.fail("a number has more than %d digits", maxDigits)
		}
		return nil
	}
	e.charge(8 * (r.Num().BitLen() + r.Denom().BitLen()))
	return r
}

func (e *evaluation) rational(x operand) *big.Rat {
	r := e.decimal(x)
	if r == nil {
		e.mismatch("a number", x)
		return new(big.Rat)
	}
	return r
}

func bothStrings(a, b operand) bool {
	_, first := a.(string)
	_, second := b.(string)
	return first && second
}

// compare orders two strings or two numbers.
func (e *evaluation) compare(a, b operand) int {
	a, b = e.align(a, b)
	if bothStrings(a, b) {
		return strings.Compare(e.text(a, 1), e.text(b, 1))
	}
	if s, t := digits(a), digits(b); len(s)+len(t) <= maxDigits {
		x, err1 := strconv.ParseInt(s, 10, 64)
		y, err2 := strconv.ParseInt(t, 10, 64)
		if err1 == nil && err2 == nil {
			return cmp.Compare(x, y)
		}
	}
	return e.rational(a).Cmp(e.rational(b))
}

func (e *evaluation) calculate(op string, a, b operand) operand {
	if a == nil || b == nil || e.err != nil {
		return nil
	}
	if op == "+" && bothStrings(a, b) {
		return e.text(a, writeCost) + e.text(b, writeCost)
	}
	if op == "+" || op == "-" {
		return e.shift(op, a, b)
	}
	switch x, y := e.rational(a), e.rational(b); {
	case op == "*":
		return numberOf(x.Mul(x, y))
	case y.Sign() == 0:
		return e.fail("division by zero")
	case op == "/":
		return numberOf(x.Quo(x, y))
	case x.IsInt() && y.IsInt():
		return number(new(big.Int).Rem(x.Num(), y.Num()).String())
	}
	return e.fail("%% needs integers")
}
