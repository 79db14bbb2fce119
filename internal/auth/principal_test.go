package auth

import (
	"encoding/hex"
	"strings"
	"testing"
)

// distinguishedName formats certificate subjects as Java's X500Principal.getName does, and rejects malformed DER.
func TestDistinguishedNamesAreJavas(t *testing.T) {
	for subject, want := range map[string]string{
		"305c310b3009060355040613024348310b3009060355040813024245310d300b060355040713044265726e31133011060355040a130a41636d652c20496e632e310c300a060355040b1303646576310e300c06035504031305416c696365": `CN=Alice,OU=dev,O=Acme\, Inc.,L=Bern,ST=BE,C=CH`,
		"302d311a3018060355040a0c11612b623b6322645c653d663c673e682369310f300d06035504031306206c65616420":                                                                                               `CN=\ lead\ ,O=a\+b\;c\"d\\e\=f\<g\>h\#i`,
		"305231123010060a0992268993f22c6401011302753131133011060a0992268993f22c6401191603636f6d31173015060a0992268993f22c64011916076578616d706c65310e300c06035504030c052368617368":                     `CN=\#hash,DC=example,DC=com,UID=u1`,
		"3020310f300d060355040913064d61696e2031310d300b06035504030c045a6fc3ab":                                                                                                                         `CN=Zoë,STREET=Main 1`,
		"302e310a30080603550405130135310a300806035504031301783114301206092a864886f70d01090116056140622e63":                                                                                             `1.2.840.113549.1.9.1=#16056140622e63,CN=x,2.5.4.5=#130135`,
		"3022310a3008060355040a1301633114300806035504031301613008060355040b130162":                                                                                                                     `CN=a+OU=b,O=c`,
		"3016311430120603550403130b74776f2020737061636573":                                                                                                                                             `CN=two  spaces`,
		"3000": "",
	} {
		der, err := hex.DecodeString(subject)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := distinguishedName(der); err != nil || got != want {
			t.Errorf("%q, %v; want %q", got, err, want)
		}
	}
	for _, bad := range []string{"", "30", "3002ffff", "300001"} {
		der, err := hex.DecodeString(bad)
		if err != nil {
			t.Fatal(err)
		}
		if name, err := distinguishedName(der); err == nil {
			t.Errorf("subject %s is %q, want an error", bad, name)
		}
	}
}

// Values of ssl.principal.mapping.rules map a distinguished name to the same principal name as in Kafka's
// SslPrincipalMapper. Malformed rules, or rules of which none matches, yield an error.
func TestPrincipalRulesAreKafkas(t *testing.T) {
	const name = "CN=Duke,OU=ServiceUsers,O=Org,C=US"
	for rules, want := range map[string]string{
		"DEFAULT":                               name,
		"RULE:^CN=(.*?),OU=ServiceUsers.*$/$1/": "Duke",
		"RULE:^CN=(.*?),OU=(.*?),O=(.*?),C=(.*?)$/$1@$2/L": "duke@serviceusers",
		"RULE:^.*[Cc][Nn]=([a-zA-Z0-9.]*).*$/$1/U":         "DUKE",
		"RULE:^cn=x$/a/, DEFAULT":                          name,
		"RULE:^CN=(.*?),OU=ServiceUsers.*$/$1/L , DEFAULT": "duke",
		"RULE:^(.*)$/a$9b/":                                "a$9b",
		`RULE:.*O=(Org).*/\/$1/`:                           "/Org",
		"RULE:CN=(.*)/$1,x/":                               "Duke,OU=ServiceUsers,O=Org,C=US,x",
		"RULE:CN=(.*?)(?:,.*)?/$1/":                        "Duke,OU=ServiceUsers,O=Org,C=US",
		"RULE:[A-Z]+=(.*?)(,|$)/$1;/":                      "Duke;ServiceUsers;Org;US;",
		"RULE:.*/admin/":                                   "adminadmin",
		"RULE:(.*)/$1/L":                                   "cn=duke,ou=serviceusers,o=org,c=us",
		"RULE:^cn=x$/a/":                                   "! no rule",
		"RULE:a/b":                                         "! is not DEFAULT or RULE",
		"RULE:a/b/c":                                       "! is not DEFAULT or RULE",
		"RULE:(/b/":                                        "! missing closing",
	} {
		parsed, err := parsePrincipalRules(rules)
		got := ""
		if err == nil {
			got, err = parsed.apply(name)
		}
		if message, fails := strings.CutPrefix(want, "! "); fails {
			if err == nil || !strings.Contains(err.Error(), message) {
				t.Errorf("%s: error %v, want %q", rules, err, message)
			}
		} else if err != nil || got != want {
			t.Errorf("%s: %q, %v; want %q", rules, got, err, want)
		}
	}
}
