// Package snapshot has the types in which the web console describes a cluster. Package console fills them and serves them as
// JSON. Package explain reads them, and adds the duplicates and losses.
//
// The comments of their fields are the descriptions in docs/openapi.json.
package snapshot

// ClientID is the client ID with which the console queries the brokers.
const ClientID = "oncelog-console"
