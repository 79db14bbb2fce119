package brokertest_test

import (
	"bufio"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/proxy"
	"github.com/oncelog/oncelog/protocol"
)

// The errors that every client library retries. Others, such as REQUEST_TIMED_OUT from a coordinator, reach some applications.
var (
	retriedFromLeaders = []string{
		"NOT_LEADER_OR_FOLLOWER", "NOT_LEADER_FOR_PARTITION", "NOT_ENOUGH_REPLICAS", "OFFSET_NOT_AVAILABLE", "CONCURRENT_TRANSACTIONS",
	}
	retriedFromCoordinators = []string{
		"NOT_COORDINATOR", "COORDINATOR_NOT_AVAILABLE", "COORDINATOR_LOAD_IN_PROGRESS", "CONCURRENT_TRANSACTIONS", "UNSTABLE_OFFSET_COMMIT",
	}
)

// retryTime is how long a bareClient repeats a request. It is below the shortest timeout of a transaction or session in these tests.
const retryTime = 10 * time.Second

// A bareClient sends requests as a client library does, but recovers from nothing except the errors that all libraries retry.
// It is not safe for concurrent use.
type bareClient struct {
	s       *scene
	seeds   []string
	conns   map[string]net.Conn    // by address
	routes  map[destination]string // addresses
	lookups int                    // selects the seed for the next lookup
	sent    int32                  // the newest correlation id
}

// A destination is the leader of a topic's partition 0, or the coordinator of a group or a transactional id.
type destination struct {
	topic       string
	key         string
	coordinator int8 // as in FindCoordinator
}

func leaderOfTopic(topic string) destination      { return destination{topic: topic} }
func coordinatorOfGroup(group string) destination { return destination{key: group} }
func coordinatorOfTxn(id string) destination      { return destination{key: id, coordinator: 1} }

func (s *scene) newBareClient() *bareClient {
	return &bareClient{s: s, seeds: s.Addresses(), conns: map[string]net.Conn{}, routes: map[destination]string{}}
}

func (c *bareClient) close() {
	for _, conn := range c.conns {
		conn.Close()
	}
}

// call sends the requests without waiting for a response in between, and repeats those that fail. It returns the last response.
func (c *bareClient) call(to destination, requests ...kmsg.Request) (last kmsg.Response, err error) {
	retried := retriedFromCoordinators
	if to.topic != "" {
		retried = retriedFromLeaders
	}
	for began := time.Now(); time.Since(began) < retryTime; <-time.After(2 * time.Millisecond) {
		var responses []kmsg.Response
		if responses, err = c.exchange(c.route(to), requests...); err != nil {
			delete(c.routes, to)
			continue
		}
		var failed []kmsg.Request
		for i, response := range responses {
			code := firstError(response)
			if code == "" {
				continue
			}
			err = fmt.Errorf("%s v%d gets %s", kmsg.NameForKey(response.Key()), response.GetVersion(), code)
			if !slices.Contains(retried, code) {
				return response, err
			}
			failed = append(failed, requests[i])
		}
		if requests = failed; len(failed) == 0 {
			return responses[len(responses)-1], nil
		}
		delete(c.routes, to)
	}
	return nil, fmt.Errorf("after %v of retries: %w", retryTime, err)
}

// firstError returns the name of the first error code in a response, or "".
func firstError(response kmsg.Response) string {
	for _, code := range proxy.ErrorCodes(response) {
		if code != "NONE" {
			return code
		}
	}
	return ""
}

// route returns the address of a destination, or "" if the next seed cannot name it.
func (c *bareClient) route(to destination) string {
	if address, known := c.routes[to]; known {
		return address
	}
	var lookup kmsg.Request = &kmsg.FindCoordinatorRequest{Version: 3, CoordinatorKey: to.key, CoordinatorType: to.coordinator}
	if to.topic != "" {
		lookup = &kmsg.MetadataRequest{Version: 9, Topics: []kmsg.MetadataRequestTopic{{Topic: &to.topic}}}
	}
	c.lookups++
	responses, err := c.exchange(c.seeds[c.lookups%len(c.seeds)], lookup)
	if err != nil || firstError(responses[0]) != "" {
		return ""
	}
	switch r := responses[0].(type) {
	case *kmsg.FindCoordinatorResponse:
		c.routes[to] = fmt.Sprint(r.Host, ":", r.Port)
	case *kmsg.MetadataResponse:
		for _, b := range r.Brokers {
			if b.NodeID == r.Topics[0].Partitions[0].Leader {
				c.routes[to] = fmt.Sprint(b.Host, ":", b.Port)
			}
		}
	}
	return c.routes[to]
}

// exchange writes the requests to a broker, and then reads their responses. It closes the connection after an error.
func (c *bareClient) exchange(address string, requests ...kmsg.Request) (responses []kmsg.Response, err error) {
	if address == "" {
		return nil, errors.New("no broker names the leader or the coordinator")
	}
	conn := c.conns[address]
	if conn == nil {
		if conn, err = c.s.Network.Dial(c.s.Context(), "tcp", address); err != nil {
			return nil, err
		}
		c.conns[address] = conn
	}
	var frames []byte
	for _, request := range requests {
		c.sent++
		frames = append(frames, kmsg.NewRequestFormatter().AppendRequest(nil, request, c.sent)...)
	}
	if err = conn.SetDeadline(time.Now().Add(retryTime)); err == nil {
		_, err = conn.Write(frames)
	}
	for from := bufio.NewReaderSize(conn, 256); err == nil && len(responses) < len(requests); {
		response := requests[len(responses)].ResponseKind()
		responses, err = append(responses, response), readResponse(from, response)
	}
	if err != nil {
		conn.Close()
		delete(c.conns, address)
	}
	return responses, err
}

func readResponse(from *bufio.Reader, response kmsg.Response) error {
	frame, err := protocol.ReadFrame(from, 1<<20, nil, nil)
	if err != nil {
		return err
	}
	if frame = frame[4:]; response.IsFlexible() { // the correlation id, and no tagged fields
		frame = frame[1:]
	}
	return response.ReadFrom(frame)
}
