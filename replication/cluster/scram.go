package cluster

import (
	"bytes"
	"context"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
)

// A ScramCredential is the stored form of a user's password for one SCRAM mechanism. It cannot be used to log in.
type ScramCredential struct {
	Salt       []byte `json:"salt"`
	StoredKey  []byte `json:"storedKey"`
	ServerKey  []byte `json:"serverKey"`
	Iterations int32  `json:"iterations"`
}

// A ScramUser holds the credentials of a user, by mechanism. It is immutable.
type ScramUser struct {
	Name        string                     `json:"name"`
	Credentials map[string]ScramCredential `json:"credentials"`
}

// A ScramAlteration sets a credential of a user, or removes it.
type ScramAlteration struct {
	User       string           `json:"user"`
	Mechanism  string           `json:"mechanism"`
	Credential *ScramCredential `json:"credential"` // null removes the credential
}

// ScramUsers returns all users with SCRAM credentials, sorted by name.
func (i *Image) ScramUsers() []*ScramUser {
	users := make([]*ScramUser, 0, len(i.users))
	for _, name := range slices.Sorted(maps.Keys(i.users)) {
		users = append(users, i.users[name])
	}
	return users
}

// ScramUser returns the SCRAM credentials of the named user, and whether the user has any.
func (i *Image) ScramUser(name string) (*ScramUser, bool) {
	u, ok := i.users[name]
	return u, ok
}

// FirstScram returns the credential for mechanism of the alphabetically first user that has one. ok is false if no user does.
func (i *Image) FirstScram(mechanism string) (first ScramCredential, ok bool) {
	name := ""
	for _, user := range i.users {
		if c, has := user.Credentials[mechanism]; has && (!ok || user.Name < name) {
			first = c
			name = user.Name
			ok = true
		}
	}
	return first, ok
}

func (i *Image) setScram(a ScramAlteration, dirty map[part]struct{}) {
	next := &ScramUser{Name: a.User}
	if old, ok := i.users[a.User]; ok {
		next.Credentials = old.Credentials
	}
	next.Credentials = merged(next.Credentials, map[string]*ScramCredential{a.Mechanism: a.Credential})
	i.users[a.User] = next
	if len(next.Credentials) == 0 {
		delete(i.users, a.User)
	}
	dirty[part{userParts, a.User}] = struct{}{}
}

// AlterScram sets or removes SCRAM credentials, and returns one error per alteration, which is nil if it was accepted.
//
// Errors: NOT_CONTROLLER; for a single alteration, RESOURCE_NOT_FOUND.
func (m *Metadata) AlterScram(ctx context.Context, alterations []ScramAlteration) ([]error, error) {
	out, err := m.change(ctx, change{Scram: alterations})
	if err != nil {
		return nil, err
	}
	return out.errors(), nil
}

// errors returns one error, or nil, for each item of a metadata change.
func (o outcome) errors() []error {
	errs := make([]error, len(o.Refused))
	for i, r := range o.Refused {
		errs[i] = r.err()
	}
	return errs
}

// decideScram returns the commands for those alterations that change a credential, and one result per alteration, in
// order. It rejects the removal of a credential that does not exist.
func decideScram(img *Image, alterations []ScramAlteration) ([]command, []refused) {
	var commands []command
	why := make([]refused, len(alterations))
	for i, a := range alterations {
		var had ScramCredential
		var has bool
		if user, ok := img.users[a.User]; ok {
			had, has = user.Credentials[a.Mechanism]
		}
		switch {
		case a.Credential == nil && !has:
			why[i] = refusedBy(kafkaError(kerr.ResourceNotFound, "Attempt to delete a user credential that does not exist"))
		case a.Credential != nil && has && had.equal(*a.Credential):
		default:
			commands = append(commands, command{SetScram: &a})
		}
	}
	return commands, why
}

func (c ScramCredential) equal(o ScramCredential) bool {
	return c.Iterations == o.Iterations && bytes.Equal(c.Salt, o.Salt) && bytes.Equal(c.StoredKey, o.StoredKey) &&
		bytes.Equal(c.ServerKey, o.ServerKey)
}
