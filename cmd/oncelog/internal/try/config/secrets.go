package config

import (
	"encoding/json"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"
)

const (
	// hidden stands in place of a password.
	hidden = "***"
	// minSecret is the length below which a password occurs in other words by chance.
	minSecret = 5
)

// A secret is one spelling of a password: of a variable, of --user, or of a URL in a command.
type secret struct {
	text        string
	placeholder string         // replaces it in stored commands
	pattern     *regexp.Regexp // its first group is what comes before the password, its second what follows
}

// Secrets are masked in everything that a try stores or prints.
type Secrets []secret

// newSecrets returns the patterns that mask the passwords of name, a variable or a user, in their plain, URL-escaped
// and JSON forms. A password that is short, or for which public returns true, is masked only where a password is
// expected: otherwise postgres:postgres would also hide the user's name, and so reveal the password.
func newSecrets(name string, passwords []string, public func(string) bool) (all Secrets) {
	var forms []string
	for _, password := range passwords {
		quoted, _ := json.Marshal(password) // a string always has an encoding
		forms = append(forms, password, url.QueryEscape(password), string(quoted[1:len(quoted)-1]))
	}
	for i, text := range forms {
		if slices.Index(forms, text) < i {
			continue
		}
		pattern := "()" + regexp.QuoteMeta(text) + "()"
		if len(text) < minSecret || public(text) {
			const before = `(?i:password|pwd|pass)\\?["']?\s*[=: ]\s*\\?["']?|\s-p|\s-a `
			pattern = fmt.Sprintf(`(%s)%[2]s(\W|$)|(:)%[2]s(@)`, before, regexp.QuoteMeta(text))
		}
		all = append(all, secret{text, fmt.Sprintf("{password:%s:%d}", name, i+1), regexp.MustCompile(pattern)})
	}
	slices.SortStableFunc(all, func(a, b secret) int { return len(b.text) - len(a.text) })
	return all
}

func (s *secret) replace(text, with string) string {
	if !strings.Contains(text, s.text) {
		return text
	}
	return s.pattern.ReplaceAllString(text, "${1}${3}"+with+"${2}${4}")
}

// Hide masks the passwords in a text.
func (all Secrets) Hide(text string) string {
	for i := range all {
		text = all[i].replace(text, hidden)
	}
	return text
}

// HideBytes returns data with the passwords masked. Without secrets it makes no copy.
func (all Secrets) HideBytes(data []byte) []byte {
	if len(all) == 0 {
		return data
	}
	return []byte(all.Hide(string(data)))
}

// fold replaces the passwords in a command with placeholders, so that it can be stored.
func (all Secrets) fold(command string) string {
	for i := range all {
		command = all[i].replace(command, all[i].placeholder)
	}
	return command
}

// Unfold replaces the placeholders in a stored command with their passwords. It reverses fold.
func (all Secrets) Unfold(command string) string {
	for _, s := range slices.Backward(all) { // a later password may occur in the placeholder of an earlier one
		command = strings.ReplaceAll(command, s.placeholder, s.text)
	}
	return command
}

// Texts returns each spelling of the passwords.
func (all Secrets) Texts() (texts []string) {
	for _, s := range all {
		texts = append(texts, s.text)
	}
	return texts
}
