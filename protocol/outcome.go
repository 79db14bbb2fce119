package protocol

import (
	"cmp"
	"reflect"
)

// An Outcome summarizes a response by its first error, if it has one.
type Outcome struct {
	Code   int16
	Reason string // the error message that accompanies the code
	Topic  string // the topic that the error is about, if the response names one
	Idle   bool   // the request was a poll that found nothing
}

// An OutcomeReporter is a Reply that can report its Outcome before it is encoded.
type OutcomeReporter interface{ Outcome() Outcome }

// OutcomeOf returns the Outcome of a request that ended with err. Unlike Message, it keeps the full text of an unexpected error.
func OutcomeOf(err error) Outcome {
	if err == nil {
		return Outcome{}
	}
	if Unexpected(err) {
		return Outcome{Code: Code(err), Reason: err.Error()}
	}
	return Outcome{Code: Code(err), Reason: *Message(err)}
}

// An errorPath finds error codes in a response of one type: at its top, then in
// its lists.
type errorPath struct {
	code, message, topic int // field indexes; -1 if absent
	lists                []errorList
}

type errorList struct {
	field   int
	element *errorPath
}

// errorPathOf builds the errorPath that locates the error codes in the response struct type t. It returns nil if t
// contains no error code.
func errorPathOf(t reflect.Type) *errorPath {
	p := errorPath{code: -1, message: -1, topic: -1}
	for i := range t.NumField() {
		f := t.Field(i)
		switch {
		case f.Name == "ErrorCode" && f.Type.Kind() == reflect.Int16:
			p.code = i
		case f.Name == "ErrorMessage" && f.Type == reflect.TypeFor[*string]():
			p.message = i
		case f.Name == "Topic" && (f.Type == reflect.TypeFor[string]() || f.Type == reflect.TypeFor[*string]()):
			p.topic = i
		case f.Type.Kind() == reflect.Slice && f.Type.Elem().Kind() == reflect.Struct:
			if element := errorPathOf(f.Type.Elem()); element != nil {
				p.lists = append(p.lists, errorList{i, element})
			}
		}
	}
	if p.code < 0 && len(p.lists) == 0 {
		return nil
	}
	return &p
}

// find returns the first nonzero error code in the response struct v, with its message and topic, or a zero Outcome if
// there is none.
func (p *errorPath) find(v reflect.Value) (o Outcome) {
	if p == nil {
		return o
	}
	if p.code >= 0 {
		o.Code = int16(v.Field(p.code).Int())
	}
	if o.Code != 0 {
		if p.message >= 0 && !v.Field(p.message).IsNil() {
			o.Reason = v.Field(p.message).Elem().String()
		}
		o.Topic = p.topicOf(v)
		return o
	}
	for _, list := range p.lists {
		all := v.Field(list.field)
		for i := range all.Len() {
			if o = list.element.find(all.Index(i)); o.Code != 0 {
				o.Topic = cmp.Or(o.Topic, p.topicOf(v))
				return o
			}
		}
	}
	return o
}

// topicOf returns the value of v's Topic field, or "" if it is absent or null.
func (p *errorPath) topicOf(v reflect.Value) string {
	if p.topic < 0 {
		return ""
	}
	name := v.Field(p.topic)
	if name.Kind() == reflect.Pointer {
		if name.IsNil() {
			return ""
		}
		name = name.Elem()
	}
	return name.String()
}
