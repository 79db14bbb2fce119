package main

import (
	"bytes"
	"fmt"
	"reflect"
	"regexp"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// A template makes a valid request of one API key.
type template struct {
	key     kmsg.Key
	variant string // distinguishes the templates of a key
	// build creates the state that the request needs under the session's name, and returns the request.
	build func(*session) kmsg.Request
	read  reader // reads back what the request may have changed; nil if the response shows all

	only   string   // a regular expression for the paths of the fields to vary; empty for all
	except []string // the paths of fields that are not varied
	// repeat is the path of an array that also grows by equal elements, because only elements that exist take effect, and few can exist.
	// Kafka needs minutes for equal elements of most other arrays.
	repeat   string
	small    []string // the paths of arrays that do not grow
	oldest   int16    // the oldest version that is valid in this state
	metadata bool     // the request changes the cluster's metadata
	lists    bool     // the response depends on other probes or on the time, so only its error codes count
	refused  bool     // Kafka refuses the request even without an edge
}

var templates = slices.Concat(recordTemplates, transactionTemplates, groupTemplates, shareTemplates, topicTemplates, clusterTemplates)

func (t *template) String() string {
	if t.variant == "" {
		return t.key.Name()
	}
	return t.key.Name() + "/" + t.variant
}

// takes reports whether the field at path gets the edge e.
func (t *template) takes(path string, e edge) bool {
	if e.label == equalElements {
		return path == t.repeat
	}
	return !e.large || !slices.Contains(t.small, path)
}

// A probe is a template's request in one version, with at most one field changed.
type probe struct {
	template *template
	version  int16
	path     string
	edge     edge
}

// unchanged is the label of the probe that changes no field.
const unchanged = "unchanged"

func (p probe) id() probeID { return probeID{p.template.String(), p.version, p.path, p.edge.label} }

// probesOf returns the unchanged request of t in the session's version, and a probe for each edge of each field that this version has.
func probesOf(t *template, s *session) []probe {
	request := t.build(s)
	request.SetVersion(s.version)
	valid := request.AppendTo(nil)
	only := regexp.MustCompile(t.only)
	probes := []probe{{template: t, version: s.version, path: "request", edge: edge{label: unchanged}}}
	for _, f := range fieldsOf(request) {
		if !only.MatchString(f.path) || slices.Contains(t.except, f.path) {
			continue
		}
		original := reflect.New(f.value.Type()).Elem()
		original.Set(f.value)
		edges := edgesOf(f)
		isEncoded := slices.ContainsFunc(edges, func(e edge) bool {
			defer f.value.Set(original)
			e.apply(f.value, change{name: s.name, size: func() int { return 0 }})
			return !bytes.Equal(request.AppendTo(nil), valid)
		})
		if !isEncoded {
			continue
		}
		for _, e := range edges {
			if t.takes(f.path, e) {
				probes = append(probes, probe{template: t, version: s.version, path: f.path, edge: e})
			}
		}
	}
	return probes
}

// run sends the probe to b, in a state of its own under the given name, and reads back its effects.
func (p probe) run(b *broker, name string) observation {
	var o observation
	err := b.within(name, p.version, func(s *session) {
		request := p.template.build(s)
		request.SetVersion(p.version)
		renamed := p.change(request, name)
		if b, ok := request.(*batch); ok {
			request = b.request()
		}
		response, err := s.conn.send(request)
		if o = observe("", response, err); o.err != nil {
			return
		}
		if p.template.lists || selectsAll(request) {
			clear(o.facts)
		}
		if o.codes == errClosed.Error() {
			s.do(kmsg.NewPtrApiVersionsRequest()) // a broker that has crashed has not refused the request
		}
		if p.template.metadata {
			s.awaitMetadata()
		}
		if read := p.template.read; read != nil {
			s.readBack(read, name, "", o.facts)
			if renamed != "" && o.codes == accepted {
				s.readBack(read, renamed, "renamed:", o.facts)
			}
		}
	})
	if err != nil && o.err == nil {
		o.err = err
	}
	return o
}

// change applies the edge to request. If it replaces the probe's name, change returns the new one.
func (p probe) change(request kmsg.Request, name string) (renamed string) {
	if p.edge.apply == nil {
		return ""
	}
	fields := fieldsOf(request)
	i := slices.IndexFunc(fields, func(f field) bool { return f.path == p.path })
	if i < 0 {
		panic(setupFailure{fmt.Errorf("the request has no field %s", p.path)})
	}
	v := fields[i].value
	wasName := textOf(v) == name
	p.edge.apply(v, change{name: name, size: func() int { return len(request.AppendTo(nil)) }})
	if wasName {
		return textOf(v)
	}
	return ""
}

// selectsAll reports whether the request asks for all topics or users, which include those of other probes.
func selectsAll(request kmsg.Request) bool {
	switch r := request.(type) {
	case *kmsg.MetadataRequest:
		return r.Topics == nil || len(r.Topics) == 0 && r.Version == 0
	case *kmsg.DescribeTopicPartitionsRequest:
		return len(r.Topics) == 0
	case *kmsg.DescribeLogDirsRequest:
		return r.Topics == nil
	case *kmsg.DescribeUserSCRAMCredentialsRequest:
		return len(r.Users) == 0
	}
	return false
}
