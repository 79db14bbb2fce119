package cluster

import "encoding/json"

// hidden is the text that replaces a secret.
const hidden = "[hidden]"

// Redact returns a copy of a metadata log record without its secrets. It hides the values of the broker settings for
// which secret returns true, and removes the salt and keys of SCRAM credentials.
func Redact(record []byte, secret func(setting string) bool) ([]byte, error) {
	var c command
	if err := json.Unmarshal(record, &c); err != nil {
		return nil, err
	}
	if set := c.SetConfigs; set != nil && set.Resource.Type == BrokerResource {
		for name, value := range set.Values {
			if value != nil && secret(name) {
				text := hidden
				set.Values[name] = &text
			}
		}
	}
	if set := c.SetScram; set != nil && set.Credential != nil {
		set.Credential = &ScramCredential{Iterations: set.Credential.Iterations}
	}
	return json.Marshal(&c)
}
