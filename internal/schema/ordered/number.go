package ordered

import (
	"strconv"
	"strings"
)

// Double reformats a JSON number as Java prints a double: 1.50 becomes 1.5, and 1e7 becomes 1.0E7. An integer literal
// is returned unchanged.
func Double(text string) string {
	if !strings.ContainsAny(text, ".eE") {
		return text
	}
	return Float(text)
}

// Float reformats any number, including an integer, as Java prints a double. Text that is not a finite number is
// returned unchanged.
func Float(text string) string {
	number, err := strconv.ParseFloat(text, 64)
	if err != nil || number-number != 0 {
		return text
	}
	format := byte('E')
	if size := max(number, -number); size == 0 || size >= 1e-3 && size < 1e7 {
		format = 'f'
	}
	digits, exponent, _ := strings.Cut(strconv.FormatFloat(number, format, -1, 64), "E")
	if !strings.Contains(digits, ".") {
		digits += ".0"
	}
	if exponent == "" {
		return digits
	}
	power, _ := strconv.Atoi(exponent)
	return digits + "E" + strconv.Itoa(power)
}
