package serve

import (
	"fmt"
	"path/filepath"
	"strings"
)

// storeDir is the directory of the key stores in the images of Apache Kafka and Confluent.
const storeDir = "/etc/kafka/secrets"

// takeStoreFiles replaces the properties from KAFKA_SSL_KEYSTORE_FILENAME, KAFKA_SSL_KEYSTORE_CREDENTIALS and similar
// variables, which name files in storeDir, with Kafka's settings for store locations and passwords. The images pass the
// passwords through variables, so if asImage is set, backslash escapes in them are resolved too.
func takeStoreFiles(properties map[string]string, asImage bool) error {
	for from, to := range map[string]string{
		"ssl.keystore.filename": "ssl.keystore.location", "ssl.truststore.filename": "ssl.truststore.location",
		"ssl.keystore.credentials": "ssl.keystore.password", "ssl.truststore.credentials": "ssl.truststore.password", "ssl.key.credentials": "ssl.key.password",
	} {
		name := properties[from]
		delete(properties, from)
		if name == "" {
			continue
		}
		path := filepath.Join(storeDir, name)
		if strings.HasSuffix(from, ".filename") {
			properties[to] = path
			continue
		}
		content, err := readSmallFile(path)
		if err != nil {
			return fmt.Errorf("KAFKA_%s: %w", strings.ToUpper(strings.ReplaceAll(from, ".", "_")), err)
		}
		properties[to] = strings.TrimRight(string(content), "\r\n")
		if asImage {
			properties[to] = unescapeVariable(properties[to])
		}
	}
	return nil
}
