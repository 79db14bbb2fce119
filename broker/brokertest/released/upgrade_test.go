package released_test

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A cluster that was founded without share.version rejects share group members until that feature is
// upgraded. The upgrade survives a restart.
func TestShareGroupsComeWithAnUpgrade(t *testing.T) {
	forEach(t, func(t *testing.T, dir string, then time.Time, _ []string) {
		var want error // later releases have share groups from their first start
		if strings.Contains(t.Name(), "/c8d0345/") {
			want = kerr.UnsupportedVersion
		}
		synctest.Test(t, func(t *testing.T) {
			time.Sleep(time.Until(then))
			c := serve(t, dir)
			if err := c.joinShareGroup(t); !errors.Is(err, want) {
				t.Errorf("before the upgrade, a member that joins gets %v, want %v", err, want)
			}
			upgrade := kmsg.NewPtrUpdateFeaturesRequest()
			feature := kmsg.NewUpdateFeaturesRequestFeatureUpdate()
			feature.Feature, feature.MaxVersionLevel = "share.version", 1
			if want == nil && !strings.Contains(t.Name(), "/4ee7413/") {
				feature.MaxVersionLevel = 2 // these releases begin with it, and 1 would be a downgrade
			}
			upgrade.FeatureUpdates = append(upgrade.FeatureUpdates, feature)
			answer, err := upgrade.RequestWith(t.Context(), c.client)
			if err == nil {
				err = kerr.ErrorForCode(answer.ErrorCode)
			}
			if err != nil {
				t.Fatalf("upgrade: %v", err)
			}
			time.Sleep(time.Second) // until all brokers know
			for _, when := range []string{"after the upgrade", "after a restart"} {
				if err := c.joinShareGroup(t); err != nil {
					t.Errorf("%s: %v", when, err)
				}
				c.stop(t)
				c = serve(t, dir)
			}
			c.stop(t)
		})
	})
}

// joinShareGroup sends the first ShareGroupHeartbeat of a new member, and returns the response's error.
func (c *cluster) joinShareGroup(t *testing.T) error {
	t.Helper()
	joins := kmsg.NewPtrShareGroupHeartbeatRequest()
	joins.GroupID, joins.MemberID = "workers", "anna"
	joins.SubscribedTopicNames = []string{"orders"}
	answer, err := joins.RequestWith(t.Context(), c.client)
	if err != nil {
		t.Fatal(err)
	}
	return kerr.ErrorForCode(answer.ErrorCode)
}

// A broker that starts on the data of release 4ee7413 keeps share.version at 1, because an upgrade raises no feature.
func TestShareVersionIsNotRaisedByItself(t *testing.T) {
	forEach(t, func(t *testing.T, dir string, then time.Time, _ []string) {
		if !strings.Contains(t.Name(), "/4ee7413/") {
			return
		}
		synctest.Test(t, func(t *testing.T) {
			time.Sleep(time.Until(then))
			c := serve(t, dir)
			defer c.stop(t)
			request := kmsg.NewPtrApiVersionsRequest()
			request.ClientSoftwareName, request.ClientSoftwareVersion = "test", "1"
			response, err := request.RequestWith(t.Context(), c.client)
			if err != nil {
				t.Fatal(err)
			}
			isLevel1 := func(f kmsg.ApiVersionsResponseFinalizedFeature) bool {
				return f.Name == "share.version" && f.MaxVersionLevel == 1
			}
			if !slices.ContainsFunc(response.FinalizedFeatures, isLevel1) {
				t.Errorf("the features are %+v, want share.version 1", response.FinalizedFeatures)
			}
		})
	})
}
