package schemas

import (
	"fmt"
	"net/http"
	"slices"
	"sync"

	"github.com/oncelog/oncelog/conformance"
)

// The schemas that the rules use.
const (
	user        = `{"type":"record","name":"User","fields":[{"name":"id","type":"long"}]}`
	spacedUser  = `{ "type": "record", "name": "User", "fields": [ { "name": "id", "type": "long" } ] }`
	userNote    = `{"type":"record","name":"User","fields":[{"name":"id","type":"long"},{"name":"note","type":"string","default":""}]}`
	userAge     = `{"type":"record","name":"User","fields":[{"name":"id","type":"long"},{"name":"age","type":"int"}]}`
	address     = `{"type":"record","name":"Address","namespace":"com.shop","fields":[{"name":"city","type":"string"}]}`
	userAddress = `{"type":"record","name":"User","namespace":"com.shop","fields":[{"name":"home","type":"com.shop.Address"}]}`
)

// enum returns a request body with an Avro enum schema whose name is unique to s's subject. symbols is inserted, within
// quotes, as its list of symbols.
func (s *session) enum(symbols string) requestBody {
	return avro(fmt.Sprintf(`{"type":"enum","name":"E%x","symbols":["%s"]}`, s.subject, symbols))
}

var rules = []rule{
	{"register/1", "the same schema always gets the same id, in another subject too, and with other white space",
		"API reference, POST /subjects/(subject)/versions", "", func(s *session) {
			id := s.register("", avro(user))
			s.expect("the id of the same schema", s.register("", avro(user)), id)
			s.expect("with other white space", s.register("", avro(spacedUser)), id)
			s.expect("in another subject", s.register("-2", avro(user)), id)
			s.expect("versions", s.do(http.MethodGet, s.versions(""), nil).text, "[1]")
		}},
	{"register/2", "registering a schema that violates the subject's compatibility level returns HTTP 409",
		"API reference, POST /subjects/(subject)/versions; RestIncompatibleSchemaException", "", func(s *session) {
			s.register("", avro(user))
			s.refused("a new field without a default", s.do(http.MethodPost, s.versions(""), avro(userAge)), 40901)
		}},
	{"register/3", "registering a malformed schema or an unknown schemaType returns error_code 42201 (invalid schema)",
		"API reference, POST /subjects/(subject)/versions; RestInvalidSchemaException", "", func(s *session) {
			s.refused("half a schema", s.do(http.MethodPost, s.versions(""), avro(`{"type":"record"`)), 42201)
			s.refused("type YAML", s.do(http.MethodPost, s.versions(""), requestBody{"schema": "a: 1", "schemaType": "YAML"}), 42201)
		}},
	{"register/4", "different schemas that are registered at the same time get different ids",
		"API reference: an id is unique in the registry", "", func(s *session) {
			const writers = 8
			ids := make([]string, writers)
			for i := range writers {
				s.versions(fmt.Sprint("-", i))
			}
			var all sync.WaitGroup
			for i := range writers {
				all.Go(func() {
					resp, err := s.config.do(s.ctx, http.MethodPost, fmt.Sprintf("/subjects/%s-%d/versions", s.subject, i), s.enum(fmt.Sprint("A", i)))
					if err == nil {
						ids[i] = fmt.Sprint(resp.field("id"))
					}
				})
			}
			all.Wait()
			slices.Sort(ids)
			s.expect("different ids", len(slices.Compact(ids)), writers)
		}},
	{"lookup/1", "POST /subjects/{subject} finds a schema, and distinguishes an unknown subject from an unknown schema",
		"API reference, POST /subjects/(subject)", "", func(s *session) {
			id := s.register("", avro(user))
			found := s.do(http.MethodPost, "/subjects/"+s.subject, avro(spacedUser))
			s.expect("id and version", fmt.Sprint(found.field("id"), " ", found.field("version")), fmt.Sprint(id, " ", 1))
			s.refused("another schema", s.do(http.MethodPost, "/subjects/"+s.subject, avro(userNote)), 40403)
			s.refused("another subject", s.do(http.MethodPost, "/subjects/"+s.subject+"-none", avro(user)), 40401)
		}},
	{"read/1", "the versions latest and -1 return the newest schema; 0 and other words are invalid versions",
		"API reference, GET /subjects/(subject)/versions/(versionId)", "", func(s *session) {
			s.register("", avro(user))
			s.register("", avro(userNote))
			for _, name := range []string{"latest", "-1"} {
				s.expect(name, s.do(http.MethodGet, s.versions("")+"/"+name, nil).field("version"), 2)
			}
			s.refused("version 0", s.do(http.MethodGet, s.versions("")+"/0", nil), 42202)
			s.refused("version first", s.do(http.MethodGet, s.versions("")+"/first", nil), 42202)
			s.refused("version 9", s.do(http.MethodGet, s.versions("")+"/9", nil), 40402)
		}},
	{"read/2", "GET /schemas/ids/{id} returns the schema, or error_code 40403 (schema not found)",
		"API reference, GET /schemas/ids/(id)", "", func(s *session) {
			id := s.register("", avro(spacedUser))
			s.expect("schema", s.do(http.MethodGet, fmt.Sprint("/schemas/ids/", id), nil).field("schema"), user)
			s.expect("only the text", s.do(http.MethodGet, s.versions("")+"/1/schema", nil).text, user)
			s.refused("id 2147483647", s.do(http.MethodGet, "/schemas/ids/2147483647", nil), 40403)
		}},
	{"read/3", "GET /schemas/ids/{id}/subjects lists the subjects that use the schema",
		"API reference, GET /schemas/ids/(id)/versions", "", func(s *session) {
			id := s.register("", s.enum("A"))
			s.register("-2", s.enum("A"))
			s.expect("subjects", s.do(http.MethodGet, fmt.Sprintf("/schemas/ids/%v/subjects", id), nil).text,
				fmt.Sprintf(`["%s","%[1]s-2"]`, s.subject))
		}},
	{"reference/1", "a schema can reference a version of another subject, which then cannot be deleted",
		"API reference, GET /subjects/(subject)/versions/(versionId)/referencedby; RestReferenceExistsException", "", func(s *session) {
			s.register("", avro(address))
			uses := avro(userAddress)
			uses["references"] = []requestBody{{"name": "com.shop.Address", "subject": s.subject, "version": 1}}
			id := s.register("-user", uses)
			s.expect("referencedby", s.do(http.MethodGet, s.versions("")+"/1/referencedby", nil).text, fmt.Sprintf("[%v]", id))
			s.refused("delete the version", s.do(http.MethodDelete, s.versions("")+"/1", nil), 42206)
			s.refused("delete the subject", s.do(http.MethodDelete, "/subjects/"+s.subject, nil), 42206)
		}},
	{"reference/2", "registering a schema with an unresolved reference returns error_code 42201 (invalid schema)",
		"AbstractSchemaProvider.resolveReferences", "", func(s *session) {
			uses := avro(userAddress)
			uses["references"] = []requestBody{{"name": "com.shop.Address", "subject": s.subject + "-none", "version": 1}}
			s.refused("register", s.do(http.MethodPost, s.versions(""), uses), 42201)
		}},
	{"delete/1", "a soft-deleted version is listed only with deleted=true, and can still be read by its id",
		"API reference, DELETE /subjects/(subject)/versions/(version)", "", func(s *session) {
			id := s.register("", avro(user))
			s.register("", avro(userNote))
			s.expect("answer", s.do(http.MethodDelete, s.versions("")+"/1", nil).text, "1")
			s.expect("versions", s.do(http.MethodGet, s.versions(""), nil).text, "[2]")
			s.expect("versions with deleted=true", s.do(http.MethodGet, s.versions("")+"?deleted=true", nil).text, "[1,2]")
			s.expect("schema by its id", s.do(http.MethodGet, fmt.Sprint("/schemas/ids/", id), nil).field("schema"), user)
			s.refused("delete it again", s.do(http.MethodDelete, s.versions("")+"/1", nil), 40406)
		}},
	{"delete/2", "DELETE with permanent=true requires a soft delete first",
		"API reference, DELETE /subjects/(subject)", "", func(s *session) {
			id := s.register("", s.enum("A"))
			s.refused("subject", s.do(http.MethodDelete, "/subjects/"+s.subject+"?permanent=true", nil), 40405)
			s.refused("version", s.do(http.MethodDelete, s.versions("")+"/1?permanent=true", nil), 40407)
			s.expect("delete", s.do(http.MethodDelete, "/subjects/"+s.subject, nil).text, "[1]")
			s.refused("delete again", s.do(http.MethodDelete, "/subjects/"+s.subject, nil), 40404)
			s.expect("delete permanently", s.do(http.MethodDelete, "/subjects/"+s.subject+"?permanent=true", nil).text, "[1]")
			s.refused("schema by its id", s.do(http.MethodGet, fmt.Sprint("/schemas/ids/", id), nil), 40403)
		}},
	{"delete/3", "a schema that is registered again after a deletion keeps its id, and gets the next version",
		"KafkaSchemaRegistry.register", "", func(s *session) {
			id := s.register("", avro(user))
			s.do(http.MethodDelete, "/subjects/"+s.subject, nil)
			s.expect("id", s.register("", avro(user)), id)
			s.expect("versions", s.do(http.MethodGet, s.versions(""), nil).text, "[2]")
		}},
	{"config/1", "a subject has no compatibility level of its own until PUT /config/{subject} sets one, which then applies",
		"API reference, PUT /config/(subject)", "", func(s *session) {
			path := "/config/" + s.subject
			s.register("", avro(user))
			s.refused("before", s.do(http.MethodGet, path, nil), 40408)
			s.expect("set", s.do(http.MethodPut, path, requestBody{"compatibility": "NONE"}).field("compatibility"), "NONE")
			s.expect("after", s.do(http.MethodGet, path, nil).field("compatibilityLevel"), "NONE")
			s.register("", avro(userAge))
			s.refused("an unknown level", s.do(http.MethodPut, path, requestBody{"compatibility": "SIDEWAYS"}), 42203)
		}},
	{"mode/1", "nothing can be registered in a subject whose mode is READONLY",
		"API reference, PUT /mode/(subject)", conformance.Should, func(s *session) {
			s.versions("")
			s.expect("set", s.do(http.MethodPut, "/mode/"+s.subject, requestBody{"mode": "READONLY"}).field("mode"), "READONLY")
			s.refused("register", s.do(http.MethodPost, s.versions(""), avro(user)), 42205)
		}},
	{"context/1", "the schema ids of a new context begin at 1",
		"Documentation, Schema contexts; IncrementalIdGenerator", conformance.Should, func(s *session) {
			name := ":." + s.subject + ":a"
			s.used = append(s.used, name)
			s.expect("the first id", s.do(http.MethodPost, "/subjects/"+name+"/versions", avro(user)).field("id"), 1)
		}},
	{"http/1", "responses have the Content-Type application/vnd.schemaregistry.v1+json",
		"API reference, Content types", "", func(s *session) {
			kind := s.do(http.MethodGet, "/subjects", nil).kind
			s.expect("type", kind, "application/vnd.schemaregistry.v1+json")
		}},
}
