package conformance

var loginAgainCases = []Case{{
	ID:          "login/again/1",
	Title:       "a client can re-authenticate with SASL on an open connection and keep using it",
	Requirement: "KIP-368; KafkaChannel.maybeBeginServerReauthentication",
	Needs:       []Need{{Access: ownUsers}, api(keyAlterScram, 0)},
	Run: func(t *T) {
		u := t.newUser()
		c := t.expiring(u)
		t.mustCode("second login", t.logInOn(c, u.name, "first").code, codeNone)
		t.code("ApiVersions behind it", t.apiVersions(c, 3).ErrorCode, codeNone)
	},
}, {
	ID:          "login/again/2",
	Title:       "re-authenticating as another user returns SASL_AUTHENTICATION_FAILED and closes the connection",
	Requirement: "KIP-368; SaslServerAuthenticator.ReauthInfo.ensurePrincipalUnchanged",
	Needs:       []Need{{Access: ownUsers}, api(keyAlterScram, 0)},
	Run: func(t *T) {
		u, other := t.newUser(), t.newUser()
		c := t.expiring(u)
		t.code("login as another user", t.logInOn(c, other.name, "first").code, codeAuthenticationFailed)
		t.closed("the connection behind it", c)
	},
}, {
	ID:          "login/again/3",
	Title:       "a deleted SCRAM user gets SASL_AUTHENTICATION_FAILED, but its open connections stay authenticated",
	Requirement: "KIP-554; ScramServerCallbackHandler",
	Needs:       []Need{{Access: ownUsers}, api(keyAlterScram, 0)},
	Run: func(t *T) {
		u := t.newUser()
		c := t.dialWithoutLogin(t.any())
		t.mustCode("login", t.logInOn(c, u.name, "first").code, codeNone)
		t.mustCode("deletion of the user", t.deleteUser(u.name), codeNone)
		t.untilCode("the user is refused", codeAuthenticationFailed, func() int16 { return t.tryLogin(u.name, "first").code })
		t.code("ApiVersions on the open connection", t.apiVersions(c, 3).ErrorCode, codeNone)
	},
}}

// expiring returns a new connection on which u has logged in with a session that expires. It skips the case if the
// broker does not require reauthentication.
func (t *T) expiring(u *user) *conn {
	c := t.dialWithoutLogin(t.any())
	result := t.logInOn(c, u.name, "first")
	t.mustCode("login", result.code, codeNone)
	if result.expires == 0 {
		t.skipf("needs logins that expire (connections.max.reauth.ms)")
	}
	return c
}
