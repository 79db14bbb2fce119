package conformance

import "github.com/twmb/franz-go/pkg/kmsg"

// controller returns the broker that Metadata names as the controller, or any broker if it names none of the cluster.
// It asks each time, because the controller can move during a run.
func (t *T) controller() int32 {
	if len(t.cluster.brokers) == 1 {
		return t.any()
	}
	defer t.wire.Retried(t.wire.Mark()) // a recording does not need this request
	req := newest(t, kmsg.NewPtrMetadataRequest(), -1)
	req.Topics = []kmsg.MetadataRequestTopic{}
	if id := t.getMetadata(t.any(), req).ControllerID; t.cluster.brokers[id] != "" {
		return id
	}
	return t.any()
}

// admin sends req to the controller, as clients do, and returns the response. A connection error ends the case.
func admin[R kmsg.Response](t *T, req kmsg.AdminRequest) R { return rpc[R](t, t.controller(), req) }

// needsOffered skips the case unless the broker offers the version of req. A case that sends another version on purpose
// uses conn.send, and its title says so.
func (t *T) needsOffered(req kmsg.Request) {
	if !t.cluster.speaks(req.Key(), req.GetVersion()) {
		t.skipf("needs %s, which is not offered", requestName(req))
	}
}

// nearest returns the version of an API key that the broker offers and that is nearest to the given one.
func (c *cluster) nearest(key, version int16) int16 {
	return max(c.apis[key].min, min(version, c.apis[key].max))
}
