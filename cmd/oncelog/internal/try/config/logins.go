package config

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/login"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/internal/address"
	"github.com/oncelog/oncelog/internal/lazy"
)

// reference matches what stands for a password: a placeholder, or a variable, whose name is a group.
var reference = lazy.Regexp(`^"?(?:\{password[^}]*\}|\$\{(\w+)\}|\$(\w+)|%(\w+)%)"?$`)

// isReference reports whether text, in the place of a password, is a placeholder or a variable that is set.
func isReference(text string) bool {
	m := reference().FindStringSubmatch(text)
	if m == nil {
		return false
	}
	name := cmp.Or(m[1], m[2], m[3])
	return name == "" || os.Getenv(name) != ""
}

// findURLLogins returns the passwords of the URLs in the commands, each under a name of its own.
func (s *Settings) findURLLogins() (all []login.User) {
	for _, command := range s.commands() {
		for _, found := range address.LoginsIn(*command) {
			isKnown := slices.ContainsFunc(all, func(u login.User) bool { return u.Password == found.Password })
			if isKnown || isReference(found.Password) {
				continue
			}
			name := cmp.Or(found.Name, "URL")
			if slices.ContainsFunc(slices.Concat(s.Users, all), func(u login.User) bool { return u.Name == name }) {
				name = fmt.Sprintf("%s-%d", name, len(all)+1)
			}
			all = append(all, login.User{Name: name, Password: found.Password})
		}
	}
	return all
}

// secretsOf returns the patterns that mask the passwords of users. input is as for Resolve.
func (s *Settings) secretsOf(users []login.User, input []*kgo.Record) (all Secrets) {
	for _, u := range users {
		public := func(password string) bool { return strings.Contains(u.Name, password) || s.isPublic(password, input) }
		all = append(all, newSecrets("user:"+u.Name, address.Spellings(u.Password), public)...)
	}
	return all
}

// environmentSecrets returns the patterns that mask the passwords of the URLs in the variables that
// Uses does not name. The program and the commands get those too, and may print them.
func (s *Settings) environmentSecrets(input []*kgo.Record) (all Secrets) {
	for _, variable := range os.Environ() {
		name, value, _ := strings.Cut(variable, "=")
		if slices.Contains(s.Uses, name) {
			continue
		}
		public := func(password string) bool { return strings.Count(value, password) > 1 || s.isPublic(password, input) }
		for _, found := range address.LoginsIn(value) {
			all = append(all, newSecrets(name, address.Spellings(found.Password), public)...)
		}
	}
	return all
}

// SetPasswords fills in the passwords of stored settings from given, the values of --user. It
// returns an error that names the flag to add if one is missing.
func (s *Settings) SetPasswords(given []login.User) error {
	if err := login.WithPasswords(s.URLLogins, given); err != nil {
		return fmt.Errorf("a command of this try has a URL with a password: %w", err)
	}
	return login.WithPasswords(s.Users, given)
}
