package conformance

var loginPasswordCases = []Case{{
	ID:          "login/password/1",
	Title:       "a wrong password and an unknown user both get SASL_AUTHENTICATION_FAILED, with the same error_message",
	Requirement: "KIP-152; SaslServerAuthenticator, ScramSaslServer",
	Needs:       []Need{{Access: ownUsers}, api(keyAlterScram, 0)},
	Run: func(t *T) {
		known := t.newUser()
		c := t.dialWithoutLogin(t.any())
		wrong, unknown := t.logInOn(c, known.name, "wrong"), t.tryLogin(t.name("ghost"), "wrong")
		t.code("wrong password", wrong.code, codeAuthenticationFailed)
		t.code("unknown user", unknown.code, codeAuthenticationFailed)
		t.equal("message for an unknown user", unknown.message, wrong.message)
		t.closed("the connection after a refused login", c)
	},
}, {
	ID:          "login/password/2",
	Title:       "after a password was changed, only the new one is accepted",
	Requirement: "KIP-554; AlterUserScramCredentials",
	Needs:       []Need{{Access: ownUsers}, api(keyAlterScram, 0)},
	Run: func(t *T) {
		u := t.newUser()
		t.setPassword(u.name, "second")
		t.awaitLogin(u.name, "second")
		t.code("the old password", t.tryLogin(u.name, "first").code, codeAuthenticationFailed)
	},
}}
