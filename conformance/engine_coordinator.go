package conformance

import "github.com/twmb/franz-go/pkg/kmsg"

// The kinds of coordinators (FindCoordinator).
const (
	groupCoordinator       int8 = 0
	transactionCoordinator int8 = 1
)

// findCoordinator sends one FindCoordinator request for key to any broker, and returns the coordinator's node id and
// the error code.
func (t *T) findCoordinator(kind int8, key string) (node int32, code int16) {
	req := newest(t, kmsg.NewPtrFindCoordinatorRequest(), 5)
	req.CoordinatorType = kind
	req.CoordinatorKey, req.CoordinatorKeys = key, []string{key}
	resp := rpc[*kmsg.FindCoordinatorResponse](t, t.any(), req)
	if req.Version < 4 {
		return resp.NodeID, resp.ErrorCode
	}
	one := single(t, resp.Coordinators)
	return one.NodeID, one.ErrorCode
}

// coordinate finds the coordinator of key, calls once with its node id, and returns the resulting error code. It
// retries both steps while the code indicates that the coordinator is loading, unavailable or has moved.
func (t *T) coordinate(kind int8, key string, once func(node int32) int16) int16 {
	inSetup := t.setup.active
	defer t.step()() // The wait for a coordinator is setup, even if the request is not.
	return t.settle("coordinator of "+key, isCoordinatorMoving, func() int16 {
		node, code := t.findCoordinator(kind, key)
		if code != codeNone {
			return code
		}
		defer t.markSetup(inSetup)()
		return once(node)
	})
}
