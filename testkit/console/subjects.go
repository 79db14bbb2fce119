package console

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"
)

// subjectsAge is how long a list of subjects is reused. The registry sends the text of each schema with its version.
const subjectsAge = 5 * time.Second

// A SubjectOverview describes a version of a subject in the schema registry. Only /api/subject returns the fields from ID on.
type SubjectOverview struct {
	Name    string `json:"name"`
	Version int    `json:"version"` // the latest, unless another one was requested
	Type    string `json:"type"`    // "AVRO", "PROTOBUF" or "JSON"; empty if it is not known

	ID            int         `json:"id,omitempty"`
	Schema        string      `json:"schema,omitempty"`
	References    []reference `json:"references,omitempty"`
	Versions      []int       `json:"versions,omitempty"`
	Compatibility string      `json:"compatibility,omitempty"` // empty if the registry did not return it
}

type reference struct {
	Name    string `json:"name"`
	Subject string `json:"subject"`
	Version int    `json:"version"`
}

// A registered schema is a version of a subject, as the registry returns it.
type registered struct {
	Subject, SchemaType, Schema string
	ID, Version                 int
	References                  []reference
}

func (r *registered) kind() string { return cmp.Or(r.SchemaType, "AVRO") }

// A subjectList is the result of listing the registry's subjects.
type subjectList struct {
	at     time.Time
	all    []SubjectOverview
	status string // as Overview.Registry
	err    error
}

// listSubjects returns the schema registry's subjects with their latest versions and types; errors are stored in the
// result. It needs two requests, because some registries limit or lack /schemas.
func (s *Server) listSubjects(ctx context.Context) subjectList {
	list := subjectList{at: time.Now(), all: []SubjectOverview{}, status: "none"}
	if s.cfg.Registry == nil {
		return list
	}
	ctx, cancel := context.WithTimeout(ctx, surveyStepTime)
	defer cancel()
	var names []string
	if list.err = s.cfg.Registry(ctx, "/subjects", &names); list.err != nil {
		list.status = "failed"
		return list
	}
	list.status = "ok"
	var schemas []registered
	if len(names) > 0 {
		if err := s.cfg.Registry(ctx, "/schemas?latestOnly=true", &schemas); err != nil {
			list.err = fmt.Errorf("the latest versions are not known: %w", err)
		}
	}
	latest := map[string]*registered{}
	for i := range schemas {
		latest[schemas[i].Subject] = &schemas[i]
	}
	slices.Sort(names)
	for _, name := range names {
		one := SubjectOverview{Name: name, Version: -1}
		if r := latest[name]; r != nil {
			one.Version, one.Type = r.Version, r.kind()
		}
		list.all = append(list.all, one)
	}
	return list
}

func (s *Server) subjectOverview(r *http.Request) (any, error) {
	name, err := requiredParameter(r, "name")
	if err != nil {
		return nil, err
	}
	version := cmp.Or(r.URL.Query().Get("version"), "latest")
	if n, err := strconv.ParseUint(version, 10, 31); version != "latest" && (err != nil || n == 0) {
		return nil, badRequest{errors.New("version must be latest or a number from 1 on")}
	}
	if name == "" || name == "." || name == ".." { // a server would read these as another path
		return nil, badRequest{fmt.Errorf("%q is not the name of a subject", name)}
	}
	if s.cfg.Registry == nil {
		return nil, notFound{errors.New("the console has no schema registry: start oncelog with --schema-registry")}
	}
	ctx, cancel := context.WithTimeout(r.Context(), queryTimeout)
	defer cancel()
	path := "/subjects/" + url.PathEscape(name) + "/versions"
	var one registered
	if err := s.cfg.Registry(ctx, path+"/"+version, &one); err != nil {
		return nil, err
	}
	subject := SubjectOverview{Name: name, Version: one.Version, Type: one.kind(), ID: one.ID, Schema: one.Schema, References: one.References}
	if err := s.cfg.Registry(ctx, path, &subject.Versions); err != nil {
		return nil, err
	}
	var config struct{ CompatibilityLevel string }
	if s.cfg.Registry(ctx, "/config/"+url.PathEscape(name)+"?defaultToGlobal=true", &config) == nil { // it needs another permission
		subject.Compatibility = config.CompatibilityLevel
	}
	return subject, nil
}
