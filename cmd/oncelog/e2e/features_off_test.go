package e2e

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// The commands ask for each kind of group in turn. A kind that is off does not change what they say of a missing group.
func TestAMissingGroupWithFeaturesOff(t *testing.T) {
	usual, off := inProcess(t), inProcess(t, map[string]string{"group.coordinator.rebalance.protocols": "classic"})
	client, err := kgo.NewClient(kgo.SeedBrokers(off))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	request := kmsg.NewPtrUpdateFeaturesRequest()
	request.FeatureUpdates = []kmsg.UpdateFeaturesRequestFeatureUpdate{{Feature: "share.version", UpgradeType: 2}}
	response, err := request.RequestWith(t.Context(), client)
	if err == nil {
		err = kerr.ErrorForCode(response.ErrorCode)
	}
	if err != nil {
		t.Fatal(err)
	}
	for _, command := range []string{"group describe missing -b ", "group members missing -b "} {
		wantCode, _, want := execute(t, "", strings.Fields(command+usual)...)
		if code, _, got := execute(t, "", strings.Fields(command+off)...); code != wantCode || got != want || !strings.Contains(want, "missing") {
			t.Errorf("%s: exit %d, %s\nwant exit %d, %s", command, code, got, wantCode, want)
		}
	}
}
