package wire

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
)

// FirstRelease returns the oldest Kafka release, such as "v4.1", that supports every API version in resp. If no release
// does, it returns franz-go's guess.
func FirstRelease(resp *kmsg.ApiVersionsResponse) string {
	for _, name := range slices.Backward(kversion.VersionStrings()) {
		release := kversion.FromString(name)
		if !slices.ContainsFunc(resp.ApiKeys, func(k kmsg.ApiVersionsResponseApiKey) bool {
			known, ok := release.LookupMaxKeyVersion(k.ApiKey)
			return !ok || known < k.MaxVersion
		}) {
			return name
		}
	}
	guess := kversion.FromApiVersionsResponse(resp)
	return guess.VersionGuess()
}
