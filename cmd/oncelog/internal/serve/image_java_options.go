package serve

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/internal/auth"
	"github.com/oncelog/oncelog/internal/manual"
	"github.com/oncelog/oncelog/internal/textfile"
)

const (
	loginFileOption = "-Djava.security.auth.login.config="
	tlsOption       = "-Djavax.net.ssl."
	maxSmallFile    = 1 << 20 // bytes
)

// applyJavaOptions applies the Java options in KAFKA_OPTS that concern security to properties: it loads the JAAS login
// file, and rejects javax.net.ssl options if a TLS listener would depend on them. Other options, such as the heap size,
// are ignored.
func applyJavaOptions(properties map[string]string, options string) error {
	protocols := listenerProtocols(properties)
	for option := range strings.FieldsSeq(options) {
		if file, ok := strings.CutPrefix(option, loginFileOption); ok {
			file = strings.TrimPrefix(strings.TrimPrefix(file, "="), "file:")
			if err := useLoginFile(properties, protocols, file); err != nil {
				return cli.Usage("KAFKA_OPTS: %s%s: %w", loginFileOption, file, err)
			}
		}
		name, _, _ := strings.Cut(option, "=")
		_, trusts := properties["ssl.truststore.location"]
		if strings.HasPrefix(name, tlsOption) && !trusts && slices.ContainsFunc(slices.Collect(maps.Values(protocols)), usesTLS) {
			return cli.Usage("KAFKA_OPTS: %s is not supported; set ssl.truststore.location and ssl.keystore.location (see %s)",
				name, manual.URL+"reference/security.md#tls")
		}
	}
	return nil
}

func usesTLS(protocol string) bool { return strings.HasSuffix(protocol, "SSL") }

// listenerProtocols returns the security protocol of each listener, keyed by its upper-case name.
func listenerProtocols(properties map[string]string) map[string]string {
	protocols := map[string]string{}
	for _, l := range splitListeners(properties["listeners"]) {
		protocols[l.name] = protocolOf(properties, l.name)
	}
	return protocols
}

// useLoginFile reads the JAAS file at path and sets sasl.jaas.config in properties for each SASL listener. protocols
// maps listeners to their security protocols. Existing settings take precedence.
func useLoginFile(properties, protocols map[string]string, path string) (err error) {
	var text []byte
	for listener, protocol := range protocols {
		if !strings.HasPrefix(protocol, "SASL") {
			continue
		}
		if text == nil {
			if text, err = readSmallFile(path); err != nil {
				return err
			}
		}
		prefix := listenerPrefix(listener)
		lines, err := auth.ReadJAASFile(string(text), listener)
		configured := slices.ContainsFunc(slices.Collect(maps.Keys(properties)), func(name string) bool {
			return strings.HasPrefix(name, prefix) && strings.HasSuffix(name, "sasl.jaas.config")
		})
		if errors.Is(err, auth.ErrNoJAASSection) && configured {
			continue
		}
		if err != nil {
			return err
		}
		for mechanism, line := range lines {
			setDefault(properties, prefix+strings.ToLower(mechanism)+".sasl.jaas.config", line)
		}
	}
	return nil
}

// readSmallFile reads a text file of at most maxSmallFile bytes, such as a JAAS or password file. It accepts a
// byte-order mark, UTF-16 and CRLF line ends.
func readSmallFile(path string) (text []byte, err error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	if text, err = textfile.ReadAll(file, maxSmallFile); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return text, nil
}
