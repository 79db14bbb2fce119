package avro

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"math/big"
	"slices"
	"strconv"
	"strings"

	"github.com/oncelog/oncelog/internal/schema/ordered"
)

// bits returns the width in bits, 32 or 64, of an Avro int, long, float or double.
func (n *node) bits() int {
	if n.kind == "int" || n.kind == "float" {
		return 32
	}
	return 64
}

// An amount is an exact number: its digits, divided by 10 to the power of its scale.
type amount struct {
	negative bool
	digits   string // without leading zeros, so "" for 0
	scale    int64
}

// parseAmount parses a JSON number into an exact decimal. It returns false for NaN, the infinities, and exponents of
// more than 32 bits.
func parseAmount(text string) (amount, bool) {
	text, negative := strings.CutPrefix(text, "-")
	var exponent int64
	if at := strings.IndexAny(text, "eE"); at >= 0 {
		var err error
		if exponent, err = strconv.ParseInt(text[at+1:], 10, 33); err != nil {
			return amount{}, false
		}
		text = text[:at]
	}
	whole, fraction, _ := strings.Cut(text, ".")
	digits := strings.TrimLeft(whole+fraction, "0")
	return amount{negative && digits != "", digits, int64(len(fraction)) - exponent}, whole[0] <= '9'
}

// reduced returns the amount without trailing zeros, so that equal amounts are identical.
func (a amount) reduced() amount {
	digits := strings.TrimRight(a.digits, "0")
	if digits == "" {
		return amount{}
	}
	return amount{a.negative, digits, a.scale - int64(len(a.digits)-len(digits))}
}

// unscaled returns the decimal a times 10 to the power of scale, as the text of a whole number. It returns an error if
// that leaves a fraction or has more than precision digits.
func (a amount) unscaled(precision int, scale int64) (string, error) {
	a = a.reduced()
	switch {
	case a.digits == "":
		return "0", nil
	case a.scale > scale:
		return "", fmt.Errorf("has more than %d digits after the point", scale)
	case int64(len(a.digits))+scale-a.scale > int64(precision):
		return "", fmt.Errorf("has more than %d digits before the point", int64(precision)-scale)
	}
	return a.sign() + a.digits + strings.Repeat("0", int(scale-a.scale)), nil
}

func (a amount) sign() string {
	if a.negative {
		return "-"
	}
	return ""
}

// String returns a JSON number with the same digits and scale.
func (a amount) String() string {
	if a.scale < 0 || a.scale > 100+int64(len(a.digits)) {
		return fmt.Sprintf("%s%01sE%+d", a.sign(), a.digits, -a.scale)
	}
	digits := strings.Repeat("0", max(0, int(a.scale)+1-len(a.digits))) + a.digits
	point := len(digits) - int(a.scale)
	return strings.TrimSuffix(a.sign()+digits[:point]+"."+digits[point:], ".")
}

// parseInteger converts the JSON number value to the Avro type of, an int or long. A whole number may be written with a
// point or an exponent; a fraction or an overflow is an error.
func parseInteger(of *node, value *ordered.Value) (int64, error) {
	if number, err := strconv.ParseInt(value.Content, 10, of.bits()); err == nil {
		return number, nil
	}
	if exact, ok := parseAmount(value.Content); ok {
		if digits, err := exact.unscaled(19, 0); err == nil {
			if number, err := strconv.ParseInt(digits, 10, of.bits()); err == nil {
				return number, nil
			}
		}
	}
	return 0, fmt.Errorf("%w, which is a whole number of %d bits", wrongType(of, value), of.bits())
}

// parseFloat converts a JSON value to the Avro type of, a float or double. Only NaN and the infinities may be strings.
func parseFloat(of *node, value *ordered.Value) (float64, error) {
	switch value.Content {
	case "NaN":
		return math.Float64frombits(0x7ff8 << 48), nil // Java's
	case "Infinity", "Inf", "INF", "1e999": // the last is goavro's
		return math.Inf(1), nil
	case "-Infinity", "-Inf", "-INF", "-1e999":
		return math.Inf(-1), nil
	}
	if value.Kind != ordered.Number {
		return 0, wrongType(of, value)
	}
	number, err := strconv.ParseFloat(value.Content, of.bits())
	if err != nil {
		return 0, fmt.Errorf("%s is out of range for the type %s", excerpt(value), of.kind)
	}
	return number, nil
}

// rounds reports whether of is a float or double that cannot hold the number in value without changing its decimal digits.
func rounds(of *node, value *ordered.Value) bool {
	if !of.floating() {
		return false
	}
	typed, ok := parseAmount(value.Content)
	number, err := parseFloat(of, value)
	if !ok || err != nil || math.IsInf(number, 0) {
		return false
	}
	shown, _ := parseAmount(strconv.FormatFloat(number, 'e', -1, of.bits()))
	return shown.reduced() != typed.reduced()
}

var errDigits = fmt.Errorf("the decimal exceeds the limit of %d digits", maxDigits)

// decimalBytes returns the bytes of a decimal that is given as a number, as a number in a string, or in Avro's JSON encoding.
func decimalBytes(of *node, value *ordered.Value) ([]byte, error) {
	number := value
	if value.Kind == ordered.String {
		var err error
		if number, err = ordered.Parse(value.Content); err != nil || number.Kind != ordered.Number || number.Content != value.Content {
			return encodedDecimal(of, value)
		}
	}
	exact, ok := parseAmount(number.Content)
	precision, scale := of.precision, int64(of.scale)
	if of.logical == "big-decimal" {
		precision, scale = maxDigits, exact.scale
	}
	if !ok || scale != int64(int32(scale)) {
		return nil, fmt.Errorf("%s is out of range for a decimal", excerpt(value))
	}
	if exact.digits != "" && precision >= maxDigits && int64(len(exact.digits))+scale-exact.scale > maxDigits {
		return nil, errDigits
	}
	digits, err := exact.unscaled(precision, scale)
	if err != nil {
		return nil, fmt.Errorf("%s %w; the decimal has precision %d and scale %d", excerpt(value), err, precision, scale)
	}
	data := twosComplement(digits, of.size)
	if of.logical == "big-decimal" {
		data = binary.AppendVarint(append(binary.AppendVarint(nil, int64(len(data))), data...), scale)
	}
	return data, nil
}

// encodedDecimal reads a decimal in Avro's JSON encoding, which has a character for each byte.
// It refuses text such as "12,34" or "N/A", whose bytes would be an unrelated amount.
func encodedDecimal(of *node, value *ordered.Value) ([]byte, error) {
	data, err := plainBytes(of, value)
	isText := !slices.ContainsFunc(data, func(b byte) bool {
		return (b < ' ' || b > '~') && b != '\t' && b != '\n' && b != '\r' && (b < 0xa0 || b > 0xa5) // up to the sign of the yen
	})
	notNumber := fmt.Errorf("%s is not a number; write a decimal as in 12.34", excerpt(value))
	if err != nil {
		return nil, notNumber
	}
	exact, err := readDecimal(of, data)
	switch {
	case !isText:
		return data, err
	case err != nil || len(data) == 0:
		return nil, notNumber
	}
	return nil, fmt.Errorf("%w (as bytes in Avro's JSON encoding, this text would be %.60s)", notNumber, exact)
}

// twosComplement returns the big-endian bytes of a whole number: as few as possible, but at least size.
func twosComplement(digits string, size int) []byte {
	number, _ := new(big.Int).SetString(digits, 10)
	negative := number.Sign() < 0
	if negative {
		number.Not(number)
	}
	data := number.FillBytes(make([]byte, max(size, number.BitLen()/8+1)))
	if negative {
		invert(data)
	}
	return data
}

func invert(data []byte) {
	for i := range data {
		data[i] = ^data[i]
	}
}

// readDecimal decodes the bytes of a decimal or big-decimal into an exact amount.
func readDecimal(of *node, data []byte) (amount, error) {
	scale := int64(of.scale)
	if of.logical == "big-decimal" {
		inner := &decoder{rest: data}
		var lengthErr, scaleErr error
		data, lengthErr = inner.sized()
		scale, scaleErr = inner.integer(32)
		if lengthErr != nil || scaleErr != nil || len(inner.rest) > 0 {
			return amount{}, errors.New("the bytes are not those of a big-decimal")
		}
	}
	negative := len(data) > 0 && data[0] >= 0x80
	if negative {
		data = slices.Clone(data)
		invert(data)
	}
	number := new(big.Int).SetBytes(data)
	if number.BitLen() > 4*maxDigits {
		return amount{}, errDigits
	}
	if negative {
		number.Add(number, big.NewInt(1))
	}
	exact := amount{negative, strings.TrimLeft(number.String(), "0"), scale}
	switch {
	case len(exact.digits) > maxDigits:
		return amount{}, errDigits
	case of.logical == "decimal" && len(exact.digits) > of.precision:
		return amount{}, fmt.Errorf("the decimal %.60s has more digits than its precision of %d", exact, of.precision)
	}
	return exact, nil
}
