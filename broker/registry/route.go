package registry

import (
	"encoding/json"
	"net/http"
	"net/url"
	"strconv"
	"strings"
)

// A request is a parsed HTTP request, as the handlers receive it.
type request struct {
	path    map[string]string // the path parameters, by their names in the route
	query   url.Values
	body    []byte
	cluster string // the id of the Kafka cluster
}

// A handler returns the result of a request, and the changes to store before the response is sent. It does not modify the view.
type handler func(v *view, r *request) (resp any, changes []change, err error)

// A route maps a method and a path, with parameter names in braces, to a handler.
type route struct {
	method, path string
	handle       handler
}

// changes reports whether a request to this route can modify the registry.
func (to *route) changes() bool {
	registers := to.method == http.MethodPost && to.path == "subjects/{subject}/versions"
	return registers || to.method == http.MethodPut || to.method == http.MethodDelete
}

var routes = []route{
	{http.MethodGet, "", emptyResponse},
	{http.MethodPost, "", emptyResponse},
	{http.MethodGet, "v1/metadata/id", clusterID},
	{http.MethodGet, "v1/metadata/version", serverVersion},
	{http.MethodGet, "v1/metadata/deployment", deployment},
	{http.MethodGet, "associations/resources/{namespace}/{name}", listAssociations},
	{http.MethodGet, "contexts", listContexts},
	{http.MethodDelete, "contexts/{subject}", deleteContext},
	{http.MethodGet, "subjects", listSubjects},
	{http.MethodPost, "subjects/{subject}", lookUpSchema},
	{http.MethodDelete, "subjects/{subject}", deleteSubject},
	{http.MethodGet, "subjects/{subject}/metadata", latestWithMetadata},
	{http.MethodGet, "subjects/{subject}/versions", listVersions},
	{http.MethodPost, "subjects/{subject}/versions", registerSchema},
	{http.MethodGet, "subjects/{subject}/versions/{version}", getVersion},
	{http.MethodDelete, "subjects/{subject}/versions/{version}", deleteVersion},
	{http.MethodGet, "subjects/{subject}/versions/{version}/schema", getVersionText},
	{http.MethodGet, "subjects/{subject}/versions/{version}/referencedby", listReferrers},
	{http.MethodGet, "schemas", listSchemas},
	{http.MethodGet, "schemas/types", listTypes},
	{http.MethodGet, "schemas/ids/{id}", getSchema},
	{http.MethodGet, "schemas/ids/{id}/schema", getSchemaText},
	{http.MethodGet, "schemas/ids/{id}/subjects", listSubjectsOfID},
	{http.MethodGet, "schemas/ids/{id}/versions", listVersionsOfID},
	{http.MethodGet, "schemas/guids/{guid}", getSchemaByGUID},
	{http.MethodGet, "schemas/guids/{guid}/ids", listIDsOfGUID},
	{http.MethodPost, "compatibility/subjects/{subject}/versions", checkWithSubject},
	{http.MethodPost, "compatibility/subjects/{subject}/versions/{version}", checkWithVersion},
	{http.MethodGet, "config", getConfig},
	{http.MethodPut, "config", putConfigOf},
	{http.MethodDelete, "config", deleteConfig},
	{http.MethodGet, "config/{subject}", getConfig},
	{http.MethodPut, "config/{subject}", putConfigOf},
	{http.MethodDelete, "config/{subject}", deleteConfig},
	{http.MethodGet, "mode", getMode},
	{http.MethodPut, "mode", putModeOf},
	{http.MethodDelete, "mode", deleteMode},
	{http.MethodGet, "mode/{subject}", getMode},
	{http.MethodPut, "mode/{subject}", putModeOf},
	{http.MethodDelete, "mode/{subject}", deleteMode},
}

var (
	errNotFound  = fail(http.StatusNotFound, "HTTP 404 Not Found")
	errNotMethod = fail(http.StatusMethodNotAllowed, "HTTP 405 Method Not Allowed")
)

// find returns the route for a method and URL, and the parsed request without its body. It returns a 404 or 405 error
// if no route matches.
func find(method string, address *url.URL) (*route, *request, error) {
	r := &request{path: map[string]string{}, query: address.Query()}
	var parts []string
	for part := range strings.SplitSeq(strings.Trim(address.EscapedPath(), "/"), "/") {
		plain, err := url.PathUnescape(part)
		if err != nil {
			return nil, nil, errNotFound
		}
		parts = append(parts, plain)
	}
	parts = r.enterContext(parts)
	err := errNotFound
	for i := range routes {
		if !r.matches(routes[i].path, parts) {
			continue
		}
		if routes[i].method == method {
			return &routes[i], r, nil
		}
		err = errNotMethod
	}
	return nil, nil, err
}

// matches reports whether the path segments in parts match a route's path, and stores the path parameters in r.path.
func (r *request) matches(path string, parts []string) bool {
	names := strings.Split(path, "/")
	if len(names) != len(parts) {
		return false
	}
	clear(r.path)
	for i, name := range names {
		if strings.HasPrefix(name, "{") {
			r.path[strings.Trim(name, "{}")] = parts[i]
		} else if name != parts[i] {
			return false
		}
	}
	return true
}

// enterContext strips a leading contexts/NAME from the path segments and returns the rest. It qualifies the request's
// subject, in the path or the query, with that context, unless it has its own. Source: ContextFilter.
func (r *request) enterContext(parts []string) []string {
	if len(parts) < 3 || parts[0] != "contexts" {
		return parts
	}
	context := contextNamed(parts[1])
	parts = parts[2:]
	switch at := 1; {
	case parts[0] == "config" || parts[0] == "mode":
		if len(parts) == 1 {
			parts = append(parts, "")
		}
		parts[1] = context.within(parts[1]).String()
	case parts[0] == "subjects" && len(parts) > 1, parts[0] == "compatibility" && len(parts) > 2:
		if parts[0] == "compatibility" {
			at = 2
		}
		parts[at] = context.within(parts[at]).String()
	case parts[0] == "schemas" && len(parts) > 1:
		r.query.Set("subject", context.within(r.query.Get("subject")).String())
	default:
		r.query.Set("subjectPrefix", context.within(r.query.Get("subjectPrefix")).String())
	}
	return parts
}

// contextNamed parses the name of a context in a URL, such as :.staging: or staging, into a subject without a name.
func contextNamed(name string) subject {
	return subject{context: "." + strings.TrimPrefix(strings.Trim(name, ":"), ".")}
}

// subject returns the subject in the request's path, or the default context if there is none.
func (r *request) subject() subject { return parseSubject(r.path["subject"]) }

// is reports whether the named query parameter is "true", ignoring case.
func (r *request) is(name string) bool { return strings.EqualFold(r.query.Get(name), "true") }

// version parses the version in the request's path. It returns latestVersion for "latest".
func (r *request) version() (int, error) {
	text := strings.TrimSpace(r.path["version"])
	if strings.EqualFold(text, "latest") {
		return latestVersion, nil
	}
	n, err := strconv.ParseInt(text, 10, 32)
	if err != nil || n < 1 && n != latestVersion {
		return 0, fail(codeInvalidVersion, "The specified version '%s' is not a valid version id. "+
			`Allowed values are between [1, 2^31-1] and the string "latest"`, r.path["version"])
	}
	return int(n), nil
}

// decode unmarshals the request's JSON body into the given value. It returns an API error if the body is empty or invalid.
func (r *request) decode(into any) error {
	if len(r.body) == 0 {
		return fail(http.StatusUnprocessableEntity, "The request has no body")
	}
	if err := json.Unmarshal(r.body, into); err != nil {
		return fail(http.StatusBadRequest, "The body is not the JSON of this request: %v", err)
	}
	return nil
}

// page returns a copy of the part of all that the query parameters offset and limit select. If maxItems is positive, it
// caps the length.
func page[T any](r *request, all []T, maxItems int) ([]T, error) {
	numbers := map[string]int{"offset": 0, "limit": -1}
	for name := range numbers {
		text := r.query.Get(name)
		if text == "" {
			continue
		}
		n, err := strconv.ParseInt(text, 10, 32)
		if err != nil {
			return nil, errNotFound // Confluent's registry responds like this to parameters of the wrong type
		}
		numbers[name] = int(n)
	}
	all = all[min(max(numbers["offset"], 0), len(all)):]
	limit := numbers["limit"]
	if limit <= 0 || maxItems > 0 && limit > maxItems {
		limit = maxItems
	}
	if limit > 0 {
		all = all[:min(limit, len(all))]
	}
	return append([]T{}, all...), nil // an empty list must not be encoded as null
}
