package proxy

import (
	"bytes"
	"reflect"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/internal/decision"
	"github.com/oncelog/oncelog/internal/wire"
)

// This file finds the fields of a response that have an error code.

// wholeErrors is for the responses that have a code for the whole response, or for each group, besides those of their elements.
// It reports whether Kafka puts an error there. Clients look for each error in only one of the two places.
var wholeErrors = map[kmsg.Key]func(code int16) bool{
	kmsg.OffsetFetch:  noneOf(kerr.UnstableOffsetCommit, kerr.TopicAuthorizationFailed, kerr.UnknownTopicOrPartition, kerr.UnknownTopicID),
	kmsg.OffsetDelete: noneOf(kerr.GroupSubscribedToTopic, kerr.TopicAuthorizationFailed, kerr.UnknownTopicOrPartition),
	kmsg.LeaveGroup:   noneOf(kerr.UnknownMemberID, kerr.FencedInstanceID),

	kmsg.DescribeShareGroupOffsets: isGroupError,
	kmsg.AlterShareGroupOffsets:    isGroupError,
	kmsg.DeleteShareGroupOffsets:   isGroupError,

	kmsg.AlterPartitionAssignments:    isClusterError,
	kmsg.ElectLeaders:                 isClusterError,
	kmsg.DescribeUserSCRAMCredentials: isClusterError,
	kmsg.DescribeQuorum:               isClusterError,
	kmsg.UpdateFeatures:               noneOf(),
}

// repeatsError lists the API keys whose elements also have the error of the whole response. Other responses then have no elements.
var repeatsError = []kmsg.Key{kmsg.AlterPartitionAssignments, kmsg.ElectLeaders, kmsg.DescribeUserSCRAMCredentials}

var (
	isGroupError = oneOf(
		kerr.NotCoordinator, kerr.CoordinatorNotAvailable, kerr.CoordinatorLoadInProgress, kerr.GroupAuthorizationFailed,
		kerr.GroupIDNotFound, kerr.InvalidGroupID, kerr.NonEmptyGroup, kerr.UnknownMemberID, kerr.StaleMemberEpoch,
	)
	isClusterError = oneOf(kerr.ClusterAuthorizationFailed, kerr.NotController, kerr.RequestTimedOut)
)

func oneOf(errs ...*kerr.Error) func(code int16) bool {
	return func(code int16) bool {
		return slices.ContainsFunc(errs, func(err *kerr.Error) bool { return err.Code == code })
	}
}

func noneOf(errs ...*kerr.Error) func(code int16) bool {
	isListed := oneOf(errs...)
	return func(code int16) bool { return !isListed(code) }
}

// setErrorCodes sets code on the innermost elements of a response, such as its partitions, or on the response itself if
// no element has an error code in its version. The error of a session replaces all elements, as do most of wholeErrors. It reports
// whether the encoded response contains the code.
func setErrorCodes(response kmsg.Response, code int16) bool {
	v, key := reflect.ValueOf(response).Elem(), kmsg.Key(response.Key())
	if decision.IsSessionError(response.Key(), code) {
		version := response.GetVersion()
		v.SetZero()
		response.SetVersion(version)
	}
	if isWhole := wholeErrors[key]; isWhole != nil && isWhole(code) && setWholeError(response, code) && !slices.Contains(repeatsError, key) {
		for _, whole := range wholesOf(v) {
			for field, list := range whole.Fields() {
				if field.Name != "Groups" && hasErrorCodes(field.Type) {
					list.SetZero()
				}
			}
		}
		return true
	}
	var fields []reflect.Value
	for _, field := range v.Fields() {
		eachErrorCode(field, func(f reflect.Value) { fields = append(fields, f) })
	}
	if setEncoded(response, fields, code) {
		return true
	}
	top := v.FieldByName("ErrorCode")
	return top.IsValid() && setEncoded(response, []reflect.Value{top}, code)
}

// wholesOf returns a response and the groups that it lists.
func wholesOf(response reflect.Value) []reflect.Value {
	wholes := []reflect.Value{response}
	if groups := response.FieldByName("Groups"); groups.IsValid() {
		for _, group := range groups.Seq2() {
			wholes = append(wholes, group)
		}
	}
	return wholes
}

// setWholeError sets code on a response and on its groups, and reports whether its version has a field for that.
func setWholeError(response kmsg.Response, code int16) bool {
	var fields []reflect.Value
	for _, whole := range wholesOf(reflect.ValueOf(response).Elem()) {
		if field := whole.FieldByName("ErrorCode"); field.IsValid() {
			fields = append(fields, field)
		}
	}
	return setEncoded(response, fields, code)
}

// setEncoded sets fields of response to code, and reports whether the response's version encodes any of them.
func setEncoded(response kmsg.Response, fields []reflect.Value, code int16) bool {
	encodeWith := func(code int16) []byte {
		for _, f := range fields {
			f.SetInt(int64(code))
		}
		return response.AppendTo(nil)
	}
	return len(fields) > 0 && !bytes.Equal(encodeWith(^code), encodeWith(code))
}

// errorFields are the names of the error code fields of elements. The second is for the acknowledgements in a ShareFetch.
var errorFields = []string{"ErrorCode", "AcknowledgeErrorCode"}

// eachErrorCode calls do with each error code field of the innermost elements of the slice list, and reports whether
// there were any.
func eachErrorCode(list reflect.Value, do func(reflect.Value)) (found bool) {
	if list.Kind() != reflect.Slice || list.Type().Elem().Kind() != reflect.Struct {
		return false
	}
	for i := range list.Len() {
		element := list.Index(i)
		within := false
		for _, field := range element.Fields() {
			within = eachErrorCode(field, do) || within
		}
		if !within {
			for _, name := range errorFields {
				if code := element.FieldByName(name); code.IsValid() && code.Kind() == reflect.Int16 {
					do(code)
					within = true
				}
			}
		}
		found = found || within
	}
	return found
}

// ErrorCodes returns the distinct names of the error codes in a response. Success appears as NONE, which is also the
// result for a response without codes.
func ErrorCodes(response kmsg.Response) []string {
	var names []string
	add := func(f reflect.Value) {
		if name := wire.CodeName(int16(f.Int())); !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	v := reflect.ValueOf(response).Elem()
	for _, field := range v.Fields() {
		eachErrorCode(field, add)
	}
	if top := v.FieldByName("ErrorCode"); top.IsValid() && (len(names) == 0 || top.Int() != 0) {
		add(top)
	}
	if len(names) == 0 {
		return []string{wire.CodeName(0)}
	}
	return names
}

// outcomeOf returns "ok" for a successful response, and otherwise the names of its error codes.
func outcomeOf(response kmsg.Response) string {
	codes := ErrorCodes(response)
	if len(codes) == 1 && codes[0] == wire.CodeName(0) {
		return "ok"
	}
	return strings.Join(codes, " and ")
}
