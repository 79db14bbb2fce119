package serve

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/login"
	"github.com/oncelog/oncelog/internal/auth"
	"github.com/oncelog/oncelog/internal/shell"
)

// devSecurity holds the security options of dev: --tls, --user and --acl.
type devSecurity struct {
	login.Setup
	users []string // NAME:PASSWORD
	acl   bool     // users need permissions, except for the first
}

func (s *devSecurity) check(properties map[string]string) (err error) {
	if s.Users, err = login.ParseUsers(s.users); err != nil {
		return cli.Usage("%w", err)
	}
	if s.acl && len(s.Users) == 0 {
		return cli.Usage("--acl needs --user NAME:PASSWORD: permissions belong to users")
	}
	if _, configured := properties["listeners"]; s.On() && configured {
		return cli.Usage("the setting listeners=%s cannot be used with --tls or --user, which create their own listener; "+
			"remove the setting or these flags", properties["listeners"])
	}
	return nil
}

// secure adds the broker settings for TLS, logins and ACLs to properties. The files for clients will be written to dir.
// It does nothing if neither TLS nor users were requested.
func (s *devSecurity) secure(properties map[string]string, dir string) error {
	if !s.On() {
		return nil
	}
	if err := s.Open(dir); err != nil {
		return err
	}
	own := s.Properties(s.Protocol())
	if len(s.Users) > 0 { // otherwise any program on this machine could join as a broker
		own["inter.broker.listener.name"], own["sasl.mechanism.inter.broker.protocol"] = s.Protocol(), auth.Plain
	}
	if s.acl {
		maps.Copy(own, s.Permissions())
	}
	if super := cmp.Or(properties["super.users"], own["super.users"]); super != "" && len(s.Users) > 0 {
		properties["super.users"] = "User:" + login.Self + ";" + super
	}
	for name, value := range own {
		setDefault(properties, name, value)
	}
	return nil
}

// client returns the settings that a client needs to connect to bootstrap, under librdkafka's names.
func (s *devSecurity) client(bootstrap string) map[string]string {
	all := s.Client()
	all["bootstrap.servers"] = bootstrap
	return all
}

// hiddenPassword is printed in place of a password that must stay out of logs.
const hiddenPassword = "PASSWORD"

// withoutPassword returns a copy of s in which the first user has hiddenPassword.
func (s *devSecurity) withoutPassword() *devSecurity {
	shown := *s
	shown.Users = slices.Clone(s.Users)
	shown.Users[0].Password = hiddenPassword
	return &shown
}

// write prints connection settings to paste into Java, librdkafka, franz-go, kafkajs and the command-line tools. It
// prints nothing without TLS or users. If mayBeLog is set, it prints no password.
func (s *devSecurity) write(w io.Writer, bootstrap string, mayBeLog bool) {
	if !s.On() {
		return
	}
	if mayBeLog && len(s.Users) > 0 {
		s = s.withoutPassword()
		fmt.Fprintf(w, "  Password   printed only on a terminal; %s below stands for the one in %s\n", hiddenPassword, s.File())
	}
	ca, file, user, password := s.CA(), s.File(), s.First().Name, s.First().Password
	fmt.Fprintf(w, "\nClients connect with %s", s.Protocol())
	if user != "" {
		fmt.Fprintf(w, " (mechanisms: %s, %s and %s)", auth.Plain, auth.ScramSHA256, auth.ScramSHA512)
	}
	fmt.Fprint(w, ".\n\nJava:\n")
	for line := range strings.Lines(s.JavaFile(bootstrap)) {
		fmt.Fprint(w, "  ", line)
	}
	fmt.Fprint(w, "\nlibrdkafka (Python, .NET, Go, Rust, PHP, Ruby):\n")
	settings := s.client(bootstrap)
	for _, name := range slices.Sorted(maps.Keys(settings)) {
		fmt.Fprintf(w, "  %s=%s\n", name, settings[name])
	}
	brokers := `"` + strings.ReplaceAll(bootstrap, ",", `", "`) + `"`
	fmt.Fprintf(w, "\nfranz-go:\n  kgo.SeedBrokers(%s),\n", brokers)
	if ca != "" {
		fmt.Fprintf(w, "  kgo.DialTLSConfig(&tls.Config{RootCAs: pool}), // pool.AppendCertsFromPEM of %s\n", ca)
	}
	if user != "" {
		fmt.Fprintf(w, "  kgo.SASL(plain.Auth{User: %q, Pass: %q}.AsMechanism()),\n", user, password)
	}
	fmt.Fprintf(w, "\nkafkajs:\n  brokers: [%s],\n", brokers)
	if ca != "" {
		fmt.Fprintf(w, "  ssl: { ca: [fs.readFileSync(%q)] },\n", ca)
	}
	if user != "" {
		fmt.Fprintf(w, "  sasl: { mechanism: 'plain', username: %q, password: %q },\n", user, password)
	}
	fmt.Fprintf(w, "\nCommand-line tools:\n  kafka-topics --bootstrap-server %s --command-config %s --list\n"+
		"  oncelog topic list --command-config %[2]s\n\n", shell.Quote(bootstrap), shell.Quote(file))
	s.writeACL(w, file)
}

// writeACL prints an example of granting permissions, if --acl is set. file is the client configuration for --command-config.
func (s *devSecurity) writeACL(w io.Writer, file string) {
	if !s.acl {
		return
	}
	other := "bob"
	if len(s.Users) > 1 {
		other = s.Users[1].Name
	}
	fmt.Fprintf(w, "%s may do everything. Other users have no permissions until you grant them:\n"+
		"  oncelog acl add %s\n\n", s.First().Name, shell.Arguments([]string{other, "read,write", "topic:orders"}, "--command-config", file))
}
