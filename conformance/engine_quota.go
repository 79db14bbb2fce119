package conformance

import "github.com/twmb/franz-go/pkg/kmsg"

// quotas returns the prerequisites of cases about client quotas: AlterClientQuotas and DescribeClientQuotas.
func quotas() []Need { return []Need{api(keyAlterQuotas, 0), api(keyDescribeQuotas, 0)} }

// limited sets the named quota to rate for a new client id, waits until the broker reports it, and returns an identity
// with that client id. The quota is removed after the case.
func (t *T) limited(quota string, rate float64) *identity {
	defer t.fixture()()
	id := t.name("client")
	t.mustCode("AlterClientQuotas", t.setQuota(id, quota, &rate), codeNone)
	t.undo = append(t.undo, func(w *T) { w.code("clean up quota of "+id, w.setQuota(id, quota, nil), codeNone) })
	t.untilEqual("quota of "+id, rate, func() any { return t.quotaOf(id)[quota] })
	return t.with(t.login, id)
}

// setQuota sets one quota of a client id, or removes it if rate is nil, and returns the error code. It skips the case
// if the login may not change quotas.
func (t *T) setQuota(id, quota string, rate *float64) int16 {
	req := newest(t, kmsg.NewPtrAlterClientQuotasRequest(), -1)
	op := kmsg.AlterClientQuotasRequestEntryOp{Key: quota, Remove: rate == nil}
	if rate != nil {
		op.Value = *rate
	}
	req.Entries = []kmsg.AlterClientQuotasRequestEntry{{
		Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: "client-id", Name: &id}}, Ops: []kmsg.AlterClientQuotasRequestEntryOp{op},
	}}
	resp := rpc[*kmsg.AlterClientQuotasResponse](t, t.any(), req)
	if single(t, resp.Entries).ErrorCode == codeClusterAuthorization {
		t.skipf("needs a login that may change quotas")
	}
	return resp.Entries[0].ErrorCode
}

// quotaOf returns the quotas of a client id, by quota name.
func (t *T) quotaOf(id string) map[string]float64 {
	const exactly = 0
	req := newest(t, kmsg.NewPtrDescribeClientQuotasRequest(), -1)
	req.Strict = true
	req.Components = []kmsg.DescribeClientQuotasRequestComponent{{EntityType: "client-id", MatchType: exactly, Match: &id}}
	resp := rpc[*kmsg.DescribeClientQuotasResponse](t, t.any(), req)
	t.mustCode("DescribeClientQuotas", resp.ErrorCode, codeNone)
	found := map[string]float64{}
	for _, entry := range resp.Entries {
		for _, value := range entry.Values {
			found[value.Key] = value.Value
		}
	}
	return found
}
