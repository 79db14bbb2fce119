package jsonschema

import (
	"cmp"
	"math/big"
	"strconv"
	"strings"

	"github.com/oncelog/oncelog/internal/schema/ordered"
)

// maxDigits limits the numbers that multipleOf divides. Confluent's clients read no longer ones.
const maxDigits = 1000

// A decimal is the exact value of a JSON number: its digits, times 10 to the exponent. Zero has no digits.
type decimal struct {
	sign     int
	digits   string // without zeros at either end
	exponent int64
}

// parseDecimal parses a valid JSON number exactly. The exponent is clamped to 48 bits.
func parseDecimal(text string) decimal {
	d := decimal{sign: 1}
	if text[0] == '-' {
		d.sign = -1
		text = text[1:]
	}
	if at := strings.IndexAny(text, "eE"); at >= 0 {
		d.exponent, _ = strconv.ParseInt(text[at+1:], 10, 48) // out of range, it returns the limit
		text = text[:at]
	}
	whole, fraction, _ := strings.Cut(text, ".")
	digits := strings.TrimLeft(whole+fraction, "0")
	d.digits = strings.TrimRight(digits, "0")
	if d.digits == "" {
		return decimal{}
	}
	d.exponent += int64(len(digits) - len(d.digits) - len(fraction))
	return d
}

func (d decimal) isInteger() bool {
	return d.exponent >= 0
}

func (d decimal) compare(other decimal) int {
	magnitude := cmp.Compare(d.exponent+int64(len(d.digits)), other.exponent+int64(len(other.digits)))
	return cmp.Or(cmp.Compare(d.sign, other.sign), d.sign*cmp.Or(magnitude, strings.Compare(d.digits, other.digits)))
}

// isMultipleOf reports whether d divided by the other number is an integer.
func (d decimal) isMultipleOf(other decimal) bool {
	if d.sign == 0 || other.sign == 0 || d.exponent < other.exponent {
		return d.sign == 0
	}
	dividend, _ := new(big.Int).SetString(d.digits, 10)
	divisor, _ := new(big.Int).SetString(other.digits, 10)
	scale := new(big.Int).Exp(big.NewInt(10), big.NewInt(d.exponent-other.exponent), divisor)
	return dividend.Mod(dividend.Mul(dividend, scale), divisor).Sign() == 0
}

// identity returns a text for a JSON value that is the same for equal values, such as 1 and 1.0, or objects with their
// keys in another order.
func identity(value *ordered.Value) string {
	return value.Sorted().Write(func(number string) string {
		d := parseDecimal(number)
		return strconv.Itoa(d.sign) + "*" + d.digits + "e" + strconv.FormatInt(d.exponent, 10)
	})
}
