package settings

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/internal/kafkaerr"
	"github.com/oncelog/oncelog/internal/auth"
	"github.com/oncelog/oncelog/internal/phrase"
)

// A key defines one setting. Parsing, validation, defaults and DescribeConfigs all derive from it. S is the struct that
// holds the parsed value.
type key[S any] struct {
	name string
	typ  kmsg.ConfigType
	// def is the default as Kafka 4.3 formats it. null is set if Kafka's default is null.
	def  string
	null bool
	doc  string
	// check validates a parsed value. If nil, all values are valid.
	check func(any) error
	// checkIfNew is like check, but rejects only the values of requests; see checkNew.
	checkIfNew func(any) error
	// bind returns a pointer to the field that holds the value. It is nil for a setting that is accepted and described,
	// but not stored in S.
	bind func(*S) any

	// dynamic settings may be changed while the broker runs.
	dynamic bool
	// sensitive values are never shown.
	sensitive bool
	// wholeList is set if an error message shows the whole list, in brackets.
	wholeList bool
	// emptyElements is set if Kafka allows a list to have empty elements.
	emptyElements bool
	// lenient is set if the stored metadata may contain any value for the setting, unchecked. An
	// invalid one there or in the properties counts as the default; only a request cannot set it.
	lenient bool
	// unlisted settings are described only if they are set (Kafka's DynamicConfig).
	unlisted bool
	// internal settings are accepted, but described only for a broker that sets them (Kafka's defineInternal).
	internal bool
	// synonyms lists the broker settings that a topic or group config falls back to, in order of precedence.
	synonyms []synonym
}

// A synonym is a broker setting that provides the default of a topic or group config.
type synonym struct {
	name string
	// scale is the factor to the config's unit: 3,600,000 from log.retention.hours to retention.ms. Zero means 1.
	scale int64
}

// A keyTable is a list of keys with an index by name.
type keyTable[S any] struct {
	keys   []key[S]
	byName map[string]*key[S]
}

func newKeyTable[S any](keys []key[S]) keyTable[S] {
	slices.SortStableFunc(keys, func(a, b key[S]) int { return strings.Compare(a.name, b.name) })
	t := keyTable[S]{keys: keys, byName: make(map[string]*key[S], len(keys))}
	for i := range keys {
		t.byName[keys[i].name] = &keys[i]
	}
	return t
}

// fill parses values and sets every bound field of s, using the default for keys that are not in values. It returns all
// errors joined.
func (t keyTable[S]) fill(s *S, values map[string]string) error {
	var all []error
	for i := range t.keys {
		k := &t.keys[i]
		value, set := values[k.name]
		if !set && k.null {
			continue
		}
		if !set {
			value = k.def
		}
		v, err := k.parse(value)
		if err != nil {
			all = append(all, err)
			continue
		}
		if k.bind != nil {
			store(k.bind(s), v)
		}
	}
	return errors.Join(all...)
}

// maxShown is the maximum number of bytes of an invalid value that an error quotes.
const maxShown = 1000

// parse converts the text of a setting to an int64, float64, bool, string or []string, according to the key's type, and
// validates it.
//
// Errors: INVALID_CONFIG with the messages of Kafka's ConfigDef.
func (k *key[S]) parse(value string) (any, error) {
	v, err := k.parseExactly(value)
	if err != nil && k.lenient {
		return k.parseExactly(k.def)
	}
	return v, err
}

// parseExactly is like parse, but also returns the error of a lenient key.
func (k *key[S]) parseExactly(value string) (any, error) {
	v, err := parseValue(k.typ, value)
	if err == nil && len(value) > math.MaxInt16 {
		// a longer one would not fit into a response
		err = kafkaerr.New(kerr.InvalidConfig, "Value must have no more than %d bytes", math.MaxInt16)
	}
	if err == nil && k.check != nil {
		err = k.check(v)
	}
	if err == nil {
		return v, nil
	}
	return nil, k.invalid(value, err)
}

// invalid returns the INVALID_CONFIG error for value, which is invalid for the given reason.
func (k *key[S]) invalid(value string, reason error) error {
	shown := value
	if k.sensitive {
		shown = "[hidden]"
	}
	if k.wholeList {
		shown = "[" + strings.Join(auth.SplitList(value), ", ") + "]"
	}
	return kafkaerr.New(kerr.InvalidConfig, "Invalid value %s for configuration %s: %v",
		phrase.Shorten(strings.TrimSpace(shown), maxShown), k.name, reason)
}

// normalize returns value in the canonical form in which Kafka reports it: "TRUE" becomes "true", "007" becomes "7",
// and a list loses its duplicates.
func (k *key[S]) normalize(value string) string {
	v, err := parseValue(k.typ, value)
	if err != nil {
		return value // a stored value need not be valid
	}
	switch v := v.(type) {
	case float64:
		return strconv.FormatFloat(v, 'f', -1, 64)
	case []string:
		var once []string
		seen := map[string]bool{}
		for _, element := range v {
			if !seen[element] {
				seen[element] = true
				once = append(once, element)
			}
		}
		return strings.Join(once, ",")
	}
	return fmt.Sprint(v)
}

func parseValue(typ kmsg.ConfigType, value string) (any, error) {
	value = strings.TrimSpace(value)
	switch typ {
	case kmsg.ConfigTypeBoolean:
		switch strings.ToLower(value) {
		case "true":
			return true, nil
		case "false":
			return false, nil
		}
		return nil, kafkaerr.New(kerr.InvalidConfig, "Expected value to be either true or false")
	case kmsg.ConfigTypeShort:
		return parseInt(value, 16, "SHORT")
	case kmsg.ConfigTypeInt:
		return parseInt(value, 32, "INT")
	case kmsg.ConfigTypeLong:
		return parseInt(value, 64, "LONG")
	case kmsg.ConfigTypeDouble:
		return parseDouble(value)
	case kmsg.ConfigTypeList:
		return auth.SplitList(value), nil
	}
	return value, nil
}

var errNotDouble = kafkaerr.New(kerr.InvalidConfig, "Not a number of type DOUBLE")

// parseDouble reads the numbers of both Go and Java. Java allows a suffix (0.5d) and a signed NaN, and rounds 1e999 to infinity.
func parseDouble(value string) (any, error) {
	v, err := strconv.ParseFloat(value, 64)
	if err != nil && javaDouble().MatchString(value) {
		if strings.HasSuffix(value, "NaN") {
			return math.NaN(), nil
		}
		if v, err = strconv.ParseFloat(strings.TrimRight(value, "fFdD"), 64); errors.Is(err, strconv.ErrRange) {
			err = nil
		}
	}
	if err != nil {
		return nil, errNotDouble
	}
	return v, nil
}

func parseInt(value string, bits int, name string) (any, error) {
	v, err := strconv.ParseInt(value, 10, bits)
	if err != nil {
		return nil, kafkaerr.New(kerr.InvalidConfig, "Not a number of type %s", name)
	}
	return v, nil
}

// store assigns the parsed value v to the field that to points to. A value that is too large becomes the field's
// maximum. For a time.Duration, v is in milliseconds; negative values mean "never" and stay negative.
func store(to, v any) {
	switch to := to.(type) {
	case *bool:
		*to = v.(bool)
	case *int16:
		*to = int16(min(v.(int64), math.MaxInt16))
	case *int32:
		*to = int32(min(v.(int64), math.MaxInt32))
	case *int64:
		*to = v.(int64)
	case *float64:
		*to = v.(float64)
	case *string:
		*to = v.(string)
	case *[]string:
		*to = v.([]string)
	case *time.Duration:
		*to = Milliseconds(v.(int64))
	default:
		panic(fmt.Sprintf("broker: a setting is bound to %T", to))
	}
}

// Milliseconds converts ms to a Duration. It saturates instead of overflowing, and maps every negative value to -1 ms.
func Milliseconds(ms int64) time.Duration {
	if ms > math.MaxInt64/int64(time.Millisecond) {
		return math.MaxInt64
	}
	if ms < 0 {
		return -time.Millisecond
	}
	return time.Duration(ms) * time.Millisecond
}

func atLeast(lower int64) func(any) error {
	return func(v any) error {
		if v.(int64) < lower {
			return kafkaerr.New(kerr.InvalidConfig, "Value must be at least %d", lower)
		}
		return nil
	}
}

func between(lower, upper int64) func(any) error {
	return func(v any) error {
		if v.(int64) > upper {
			return kafkaerr.New(kerr.InvalidConfig, "Value must be no more than %d", upper)
		}
		return atLeast(lower)(v)
	}
}

// gzipLevel validates a gzip compression level: 1 to 9, or -1 for the library's default.
func gzipLevel(v any) error {
	if n := v.(int64); n != -1 && (n < 1 || n > 9) {
		return kafkaerr.New(kerr.InvalidConfig, "Value must be between 1 and 9 or equal to -1")
	}
	return nil
}

func fraction(v any) error {
	if v.(float64) > 1 {
		return kafkaerr.New(kerr.InvalidConfig, "Value must be no more than 1")
	}
	if !(v.(float64) >= 0) {
		return kafkaerr.New(kerr.InvalidConfig, "Value must be at least 0")
	}
	return nil
}

func oneOf(words ...string) func(any) error {
	return func(v any) error {
		if slices.Contains(words, v.(string)) {
			return nil
		}
		return kafkaerr.New(kerr.InvalidConfig, "String must be one of: %s", strings.Join(words, ", "))
	}
}

// anyCase returns a validator that converts a string to lower case and passes it to check.
func anyCase(check func(any) error) func(any) error {
	return func(v any) error { return check(strings.ToLower(v.(string))) }
}

// someOf returns a validator for a non-empty list of the given words.
func someOf(words ...string) func(any) error {
	all := listOf(words...)
	return func(v any) error {
		list := v.([]string)
		if len(list) == 0 {
			return kafkaerr.New(kerr.InvalidConfig, "Configuration must not be empty. Valid values include: %s", strings.Join(words, ", "))
		}
		return all(v)
	}
}

func listOf(words ...string) func(any) error {
	one := oneOf(words...)
	return func(v any) error {
		for _, word := range v.([]string) {
			if err := one(word); err != nil {
				return err
			}
		}
		return nil
	}
}
