package pages

import "testing"

// reusedPorts is a script that returns the pairs of requests whose exchanges change if the second one, on a new connection, has
// the port and the correlation id of the first.
const reusedPorts = `(async () => {
	const { exchangesOf } = await import('/exchanges.js')
	const stored = [{ kind: 'append', topic: 't', partition: 0 }, { kind: 'request' }]
	const kinds = {
		stored, other: [{ kind: 'request', api: 3 }], refused: [{ kind: 'refused', topic: 't', code: 6 }, { kind: 'request', code: 6 }],
		unanswered: [...stored, { kind: 'fault', forwarded: 'yes', delivered: 'no' }],
		'one way': [{ ...stored[0], action: 'no-response' }],
	}
	const request = (kind, i, client_port) => kinds[kind].map(e => ({
		node: 1, client: 'shop', api: 0, client_port, correlation: 1, connection: i + (e.kind === 'fault' ? 10 : 0),
		at: '2027-01-01T00:0' + i + ':00Z', ...e,
	}))
	const exchanges = (first, second, port) =>
		exchangesOf([...request(first, 1, 40000), ...request(second, 2, port)].map((e, i) => ({ ...e, n: i + 1 })))
	const outcomes = all => all.map(x => [x.key, x.api, x.code, x.events.length, Boolean(x.answerLost), x.acknowledged.length]).join(' ')
	return Object.keys(kinds).flatMap(first => Object.keys(kinds).flatMap(second => {
		const got = exchanges(first, second, 40000), want = exchanges(first, second, 40001)
		return got.length === 2 && outcomes(got) === outcomes(want) ? [] : [first + ', then ' + second + ': ' + outcomes(got) + ', want ' + outcomes(want)]
	}))
})()`

// The system can give a new connection the port of an earlier one. Their requests stay apart.
func TestAReusedPortJoinsNoRequests(t *testing.T) {
	t.Parallel()
	tb := open(t, browse(t), dev(t).HTTP, looks[2])
	for _, pair := range await[[]string](t, tb, reusedPorts) {
		t.Error(pair)
	}
}
