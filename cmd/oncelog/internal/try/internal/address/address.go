// Package address finds the server and the password in a connection string, and replaces the server.
package address

import (
	"cmp"
	"errors"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/oncelog/oncelog/internal/lazy"
)

// A Value is a connection string that names one TCP server.
type Value struct {
	// Passwords has each password as it is written and as it is sent.
	Passwords []string

	host, port string
	verifies   bool // the client may compare the host with a certificate
	rewrite    func(host, port string) string
}

// These errors never quote the value, which may contain a password.
var (
	errFormat = errors.New("its value must be a URL, a JDBC URL, host:port, a port, " +
		"or a connection string such as \"host=localhost port=5432\" or user:password@tcp(localhost:3306)/shop")
	errNoHost  = errors.New("its value names no TCP host, and a Unix socket cannot be relayed: add a host, such as localhost")
	errNoPort  = errors.New("its value must have a port from 1 to 65535")
	errSeveral = errors.New("its value names several servers: use one host and port")
)

var defaultPorts = map[string]string{
	"postgres": "5432", "postgresql": "5432", "mysql": "3306", "mariadb": "3306", "sqlserver": "1433", "mssql": "1433", "oracle": "1521",
	"redis": "6379", "rediss": "6379", "valkey": "6379", "mongodb": "27017", "amqp": "5672", "amqps": "5671", "nats": "4222",
	"http": "80", "https": "443",
}

// withoutUsers are the default ports of the servers whose URLs may have a password or a token alone.
var withoutUsers = []string{defaultPorts["redis"], defaultPorts["nats"]}

var (
	urlScheme = lazy.Regexp(`^([A-Za-z][\w+.:-]*)://`)
	oracle    = lazy.Regexp(`^(jdbc:oracle:\w+:(?:[^/@]*/(.*))?@(?://)?)([\w.-]+(?::\d+)?)(.*)$`)
	goMySQL   = lazy.Regexp(`^((?:\w+://)?(?:[^:]*(?::(.*))?@)?)(tcp[46]?|unix)\(([^)]*)\)(/.*)$`)
	hostPort  = lazy.Regexp(`^(?:\[[\da-fA-F:.]+\]|[\w.-]*):\d+$`)
	tlsHint   = lazy.Regexp(`(?i)^(?:https|rediss|amqps):|verify|\b(?:ssl|tls|usessl|encrypt)=true`)
)

// Parse finds the server and the passwords in a connection string: a URL, a JDBC URL, host:port, a port, a list of
// keywords as PostgreSQL and ADO.NET have them, or a data source name of Go's MySQL driver. It returns an error unless
// the string names exactly one TCP server.
func Parse(text string) (*Value, error) {
	text = strings.TrimSpace(text)
	v := &Value{verifies: tlsHint().MatchString(text)}
	if err := v.parse(text); err != nil {
		return nil, err
	}
	switch port, err := strconv.Atoi(v.port); {
	case strings.Contains(v.host+v.port, ","):
		return nil, errSeveral
	case v.host == "" || strings.ContainsAny(v.host, "/%"):
		return nil, errNoHost
	case err != nil || port < 1 || port > 65535:
		return nil, errNoPort
	}
	return v, nil
}

func (v *Value) parse(text string) error {
	if _, err := strconv.Atoi(text); err == nil {
		v.host, v.port = "localhost", text
		v.rewrite = func(_, port string) string { return port }
		return nil
	}
	if hostPort().MatchString(text) {
		v.setServer("", text, "", "")
		v.host = cmp.Or(v.host, "localhost")
		return nil
	}
	if m := oracle().FindStringSubmatch(text); m != nil {
		v.addPassword(m[2])
		v.setServer(m[1], m[3], m[4], defaultPorts["oracle"])
		return nil
	}
	if m := goMySQL().FindStringSubmatch(text); m != nil {
		v.addPassword(m[2])
		v.setServer(m[1]+m[3]+"(", cmp.Or(m[4], "localhost"), ")"+m[5], defaultPorts["mysql"])
		return nil
	}
	if m := urlScheme().FindStringSubmatch(text); m != nil {
		return v.parseURL(m[1], text[len(m[0]):])
	}
	return v.parseKeywords(text)
}

// setServer sets the host and port from server, using defaultPort if it has none, and records that the connection
// string is before+server+after.
func (v *Value) setServer(before, server, after, defaultPort string) {
	var err error
	if v.host, v.port, err = net.SplitHostPort(server); err != nil {
		v.host, v.port = strings.Trim(server, "[]"), defaultPort
	}
	v.rewrite = func(host, port string) string { return before + net.JoinHostPort(host, port) + after }
}

// parseURL parses the URL scheme://rest into v's host, port and passwords. It does not use net/url, which rejects JDBC
// URLs and the unescaped passwords that many clients accept.
func (v *Value) parseURL(scheme, rest string) error {
	if strings.HasSuffix(scheme, "+srv") {
		return errSeveral
	}
	port := ""
	for _, name := range strings.FieldsFunc(strings.ToLower(scheme), func(r rune) bool { return r == ':' || r == '+' }) {
		port = cmp.Or(port, defaultPorts[name])
	}
	start, end := serverIn(rest)
	if _, password, found := strings.Cut(rest[:max(start-1, 0)], ":"); found {
		v.addPassword(password)
	} else if slices.Contains(withoutUsers, port) {
		v.addPassword(rest[:max(start-1, 0)])
	}
	before, after := scheme+"://"+rest[:start], rest[end:]
	options := findOptions(after, queryOption())
	if !strings.Contains(after, "?") {
		options = findOptions(after, semicolonOption())
	}
	v.addPasswords(options)
	if start == end {
		return v.setOptions(before, after, options, "&", port)
	}
	v.setServer(before, rest[start:end], after, port)
	return nil
}

// serverIn returns the byte range of host:port in rest, the part of a URL after "://".
func serverIn(rest string) (start, end int) {
	endFrom := func(start int) int { return start + strings.IndexAny(rest[start:]+"/", "/?;#") }
	end = endFrom(0)
	start = strings.LastIndex(rest[:end], "@") + 1
	at := strings.LastIndex(rest, "@")
	if server := rest[start:end]; at > end && strings.Contains(server, ":") &&
		(!hostPort().MatchString(server) || start == 0 && !strings.Contains(rest[end:at], "=")) {
		start = at + 1 // the password contains a separator
		end = endFrom(start)
	}
	return start, end
}

func (v *Value) addPassword(written string) {
	forms := []string{written}
	if decoded, err := url.PathUnescape(written); err == nil { // otherwise it is not escaped
		forms = append(forms, decoded)
	}
	for _, form := range forms {
		if form != "" && !slices.Contains(v.Passwords, form) {
			v.Passwords = append(v.Passwords, form)
		}
	}
}

// Server returns host:port.
func (v *Value) Server() string { return net.JoinHostPort(v.host, v.port) }

// WithLocalPort returns the connection string with the given port of 127.0.0.1 in place of its server. It keeps the
// host localhost if the client may compare it with a certificate.
func (v *Value) WithLocalPort(port int) string {
	host := "127.0.0.1"
	if v.verifies && v.host == "localhost" { // the certificate has this name
		host = v.host
	}
	return v.rewrite(host, strconv.Itoa(port))
}
