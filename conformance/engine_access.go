package conformance

import (
	"crypto/pbkdf2"
	"crypto/sha256"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

// An accessNeed describes, in words for a report, the login and permissions that a case requires of the target.
type accessNeed string

const (
	noLogin   accessNeed = "a broker that wants no login"
	anyLogin  accessNeed = "a login"
	ownUsers  accessNeed = "a login, and SCRAM-SHA-256 for users of its own"
	ownGrants accessNeed = "an authorizer, and a login that may change permissions"
)

// guarded returns the prerequisites of the ACL conformance cases: a broker on which the suite can create SCRAM users
// and change ACLs.
func guarded() []Need {
	return []Need{{Access: ownUsers}, {Access: ownGrants}, api(keyCreateACLs, 1), api(keyDeleteACLs, 1), api(keyAlterScram, 0)}
}

// An offeredAccess records which logins and permissions the target supports.
type offeredAccess struct {
	login      bool
	mechanisms []string
	acls       int16 // the error code of a DescribeAcls request
}

const scramName = "SCRAM-SHA-256"

// missing returns the reason why the tested broker does not provide the login or permissions that need names, or "" if it does.
func (o offeredAccess) missing(need accessNeed) string {
	switch {
	case need == noLogin && o.login:
		return "this one wants a login"
	case need != noLogin && !o.login:
		return "no login was given (--command-config)"
	case need == ownUsers && !slices.Contains(o.mechanisms, scramName):
		return fmt.Sprintf("the broker offers %v", o.mechanisms)
	case need == ownGrants && o.acls == codeSecurityDisabled:
		return "the broker has no authorizer"
	case need == ownGrants && o.acls != codeNone:
		return "the broker answers " + codeName(o.acls)
	}
	return ""
}

// offeredTo returns the SASL mechanisms that the broker offered on nc, and probes with DescribeAcls whether the
// identity may list ACLs. Without a login it sends nothing.
func (c *cluster) offeredTo(id *identity, nc *conn) (offeredAccess, error) {
	o := offeredAccess{login: id.login != nil, mechanisms: nc.offered}
	if !o.login || !c.offers(keyDescribeACLs) {
		return o, nil
	}
	req := kmsg.NewPtrDescribeACLsRequest()
	req.Version = c.newest(req, -1)
	req.ResourceType, req.ResourcePatternType = kmsg.ACLResourceTypeCluster, kmsg.ACLResourcePatternTypeAny
	req.Operation, req.PermissionType = kmsg.ACLOperationAny, kmsg.ACLPermissionTypeAny
	resp, err := nc.request(req)
	if err != nil {
		return o, err
	}
	o.acls = resp.(*kmsg.DescribeACLsResponse).ErrorCode
	return o, nil
}

// A user is a SCRAM user that the case created. It has no permissions until the case grants some.
type user struct {
	*identity
	name string
}

// newUser creates a SCRAM-SHA-256 user, which is deleted after the case, and waits until it can log in.
func (t *T) newUser() *user {
	defer t.fixture()()
	name := t.name("user")
	t.setPassword(name, "first")
	t.undo = append(t.undo, func(w *T) { w.code("clean up user "+name, w.deleteUser(name), codeNone, codeResourceNotFound) })
	u := &user{t.with(scramOf(name, "first"), suiteClient), name}
	t.awaitLogin(name, "first")
	return u
}

// awaitLogin waits until every broker accepts the user's login with the given password.
func (t *T) awaitLogin(name, password string) {
	for _, node := range t.cluster.nodes() {
		t.untilCode(fmt.Sprintf("login of %s at node %d", name, node), codeNone, func() int16 {
			return t.logInOn(t.dialWithoutLogin(node), name, password).code
		})
	}
}

func scramOf(name, password string) sasl.Mechanism {
	return scram.Auth{User: name, Pass: password}.AsSha256Mechanism()
}

// setPassword creates a SCRAM-SHA-256 user or changes its password. It ends the case if that fails.
func (t *T) setPassword(name, password string) {
	const iterations = 4096
	salt := []byte(name)
	salted, err := pbkdf2.Key(sha256.New, password, salt, iterations, sha256.Size)
	t.must("password", "salted", err)
	req := kmsg.NewPtrAlterUserSCRAMCredentialsRequest()
	req.Upsertions = []kmsg.AlterUserSCRAMCredentialsRequestUpsertion{{Name: name, Mechanism: scramNumber, Iterations: iterations, Salt: salt, SaltedPassword: salted}}
	t.mustCode("password of "+name, t.alterUser(req), codeNone)
}

func (t *T) deleteUser(name string) int16 {
	req := kmsg.NewPtrAlterUserSCRAMCredentialsRequest()
	req.Deletions = []kmsg.AlterUserSCRAMCredentialsRequestDeletion{{Name: name, Mechanism: scramNumber}}
	return t.alterUser(req)
}

const scramNumber = 1 // of SCRAM-SHA-256 (KIP-554)

func (t *T) alterUser(req *kmsg.AlterUserSCRAMCredentialsRequest) int16 {
	req.Version = t.newest(req, -1)
	resp := admin[*kmsg.AlterUserSCRAMCredentialsResponse](t, req)
	if code := single(t, resp.Results).ErrorCode; code != codeClusterAuthorization {
		return code
	}
	t.skipf("needs a login that may change users")
	return codeNone
}

// dialWithoutLogin opens a new connection to the given node and does not log in.
func (t *T) dialWithoutLogin(node int32) (c *conn) {
	t.as(t.with(nil, suiteClient), func() { c = t.dialNode(node) })
	return c
}

// tryLogin attempts a SCRAM login on a new connection to any broker, and returns the result, which may be a rejection.
func (t *T) tryLogin(name, password string) loginResult {
	return t.logInOn(t.dialWithoutLogin(t.any()), name, password)
}

// logInOn performs a SCRAM login, or a reauthentication, on c and returns the result. A connection error ends the case.
func (t *T) logInOn(c *conn, name, password string) loginResult {
	result, err := c.logIn(t.ctx, scramOf(name, password))
	t.must("login of "+name, "an answer", err)
	return result
}
