package address

import (
	"slices"
	"strings"

	"github.com/oncelog/oncelog/internal/lazy"
)

// A Login is a password in a URL.
type Login struct {
	Name     string // USER@HOST, or HOST if the URL has no user; it contains no colon
	Password string // as it is written
}

// urlInText matches a URL in a command or a sentence. Only its login may contain quotes.
var urlInText = lazy.Regexp(`([A-Za-z][\w+.:-]*)://((?:[^\s/]*@)?[^\s'"]*)`)

// LoginsIn returns the passwords of all URLs in text, also of those that Parse rejects.
func LoginsIn(text string) (all []Login) {
	for _, m := range urlInText().FindAllStringSubmatch(text, -1) {
		var v Value
		scheme, rest := strings.TrimSuffix(m[1], "+srv"), m[2]
		_ = v.parseURL(scheme, rest) // its errors concern only the server
		start, end := serverIn(rest)
		name, _, _ := strings.Cut(rest[start:end], ":")
		if user, _, found := strings.Cut(rest[:start], ":"); found && user != "" {
			name = user + "@" + name
		}
		for _, password := range v.Passwords {
			if strings.Contains(rest, password) {
				all = append(all, Login{name, password})
			}
		}
	}
	return slices.Compact(all)
}

// Spellings returns a password as it is written in a URL, and as it is sent.
func Spellings(written string) []string {
	var v Value
	v.addPassword(written)
	return v.Passwords
}
