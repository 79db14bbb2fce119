package proxy

import (
	"bytes"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/conformance/wire"
	"github.com/oncelog/oncelog/protocol"
)

// errorResponse builds a response to request that has the error code for every topic, partition or group in it. It
// returns an error if the response has no field for a code.
//
// kmsg uses the same field names in a request and its response, so those elements are copied by name.
func errorResponse(request kmsg.Request, code int16) (kmsg.Response, error) {
	response := request.ResponseKind()
	response.SetVersion(request.GetVersion())
	v := reflect.ValueOf(response).Elem()
	setDefault(v)
	response.SetVersion(request.GetVersion())
	copyElements(reflect.ValueOf(request).Elem(), v)
	if fetch, ok := response.(*kmsg.FetchResponse); ok {
		setNoRecords(fetch)
	}
	plain, err := protocol.Encode(nil, response)
	if err != nil {
		return nil, err
	}
	if !setErrorCodes(response, code) || bytes.Equal(plain, response.AppendTo(nil)) {
		return nil, fmt.Errorf("a response to %s v%d cannot contain an error code", kmsg.NameForKey(request.Key()), request.GetVersion())
	}
	return response, nil
}

// setNoRecords gives each partition empty records and an unknown high watermark, as Kafka does with an error.
// librdkafka cannot parse null records, and would never see the code.
func setNoRecords(response *kmsg.FetchResponse) {
	for _, topic := range response.Topics {
		for i := range topic.Partitions {
			topic.Partitions[i].RecordBatches, topic.Partitions[i].HighWatermark = []byte{}, -1
		}
	}
}

func setDefault(v reflect.Value) {
	if d, ok := v.Addr().Interface().(interface{ Default() }); ok {
		d.Default()
	}
}

// copyElements copies the topics, partitions and groups of the request struct from into the response struct to,
// recursively and by field name.
func copyElements(from, to reflect.Value) {
	for i := range to.NumField() {
		name, f := to.Type().Field(i).Name, to.Field(i)
		source := from.FieldByName(name)
		if !source.IsValid() || name == "Version" {
			continue
		}
		if f.Kind() != reflect.Slice || f.Type().Elem().Kind() != reflect.Struct {
			if name == "Topic" || name == "TopicID" || name == "Partition" || name == "Group" {
				setField(f, source)
			}
			continue
		}
		if source.Kind() != reflect.Slice {
			continue
		}
		f.Set(reflect.MakeSlice(f.Type(), source.Len(), source.Len()))
		for j := range source.Len() {
			setDefault(f.Index(j))
			if one := source.Index(j); one.Kind() == reflect.Struct {
				copyElements(one, f.Index(j))
			} else {
				setField(f.Index(j).FieldByName(strings.TrimSuffix(name, "s")), one) // Partitions []int32
			}
		}
	}
}

// setField assigns from to the field to, converting between a value and a pointer if necessary. It does nothing if to
// is invalid or the types do not fit.
func setField(to, from reflect.Value) {
	switch {
	case !to.IsValid():
	case to.Type() == from.Type():
		to.Set(from)
	case from.Kind() == reflect.Pointer && !from.IsNil() && from.Type().Elem() == to.Type():
		to.Set(from.Elem())
	case to.Kind() == reflect.Pointer && to.Type().Elem() == from.Type():
		to.Set(reflect.New(from.Type()))
		to.Elem().Set(from)
	}
}

// topicErrors are the codes that Kafka's Metadata response has for a whole topic, which then has no partitions.
var topicErrors = []int16{
	kerr.UnknownTopicOrPartition.Code, kerr.UnknownTopicID.Code, kerr.InvalidTopicException.Code, kerr.TopicAuthorizationFailed.Code,
}

// setErrorCodes sets code on the innermost elements of a response, such as its partitions, or on the response itself if
// no element has an error code. It reports whether it set any.
func setErrorCodes(response kmsg.Response, code int16) bool {
	if metadata, ok := response.(*kmsg.MetadataResponse); ok && slices.Contains(topicErrors, code) {
		for i := range metadata.Topics {
			metadata.Topics[i].Partitions = nil
		}
	}
	v := reflect.ValueOf(response).Elem()
	within := false
	for i := range v.NumField() {
		within = eachErrorCode(v.Field(i), func(f reflect.Value) { f.SetInt(int64(code)) }) || within
	}
	if top := v.FieldByName("ErrorCode"); !within && top.IsValid() {
		top.SetInt(int64(code))
		return true
	}
	return within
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
		for j := range element.NumField() {
			within = eachErrorCode(element.Field(j), do) || within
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
	for i := range v.NumField() {
		eachErrorCode(v.Field(i), add)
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
