package main

import (
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// A config holds the values of a client's settings, by the library's names.
type config map[string]string

// parseConfig reads the form of driver.Settings.Options.
func parseConfig(options string) config {
	c := config{}
	for option := range strings.SplitSeq(options, ";") {
		if name, value, _ := strings.Cut(option, "="); name != "" {
			c[name] = value
		}
	}
	return c
}

// String returns the form of driver.Settings.Options.
func (c config) String() string {
	var options []string
	for _, name := range slices.Sorted(maps.Keys(c)) {
		options = append(options, name+"="+c[name])
	}
	return strings.Join(options, ";")
}

var (
	// A verb begins an instruction, which ends at the next verb or with its sentence.
	verb = regexp.MustCompile(`(?i)\b(set|use|create|remove|raise|lower) `)
	// mention matches a name with its value, its argument or its limit, if one follows.
	mention = regexp.MustCompile(`(\w+(?:\.\w+)*)` +
		`(?:(?:=| = )"?(\w+(?:\.\w+)*)|: (true|false|-?\d+|\w+\.[A-Z]\w+)|\((kgo\.\S*)\)| above (\d+))?`)
)

// To follow "raise" or "lower", the check multiplies or divides the setting by scale.
const scale = 10

// follow returns the options of a user who does what the advice says, and knows nothing about the library.
func follow(advice, options string) string {
	c := parseConfig(options)
	for sentence := range strings.SplitSeq(advice, ". ") {
		objects := verb.Split(sentence, -1)[1:]
		for i, found := range verb.FindAllStringSubmatch(sentence, -1) {
			for _, m := range mention.FindAllStringSubmatch(objects[i], -1) {
				c.apply(strings.ToLower(found[1]), m[1], m[2]+m[3]+m[4], m[5])
			}
		}
	}
	return c.String()
}

// apply follows an instruction for one of its words. Most words are not settings, and change nothing.
func (c config) apply(action, name, value, above string) {
	number, err := strconv.Atoi(c[name])
	isNumber := err == nil
	switch action {
	case "raise":
		if isNumber {
			c[name] = strconv.Itoa(number * scale)
		}
	case "lower":
		if isNumber {
			c[name] = strconv.Itoa(number / scale)
		}
	case "remove":
		limit, err := strconv.Atoi(above)
		withinLimit, hasOtherValue := err == nil && number <= limit, value != "" && value != c[name]
		if !withinLimit && !hasOtherValue {
			delete(c, name)
		}
	default:
		if value != "" {
			c[name] = value
		}
	}
}
