package brokertest_test

import (
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/oncelog/oncelog/broker"
	"github.com/oncelog/oncelog/broker/brokertest"
)

// genericTypes returns the generic types that root reaches through fields and exported methods. It does not look into the types
// of other modules.
func genericTypes(root reflect.Type) (found []string) {
	for all, i := []reflect.Type{root}, 0; i < len(all); i++ {
		switch t := all[i]; {
		case strings.Contains(t.Name(), "["):
			found = append(found, t.String())
		case t.PkgPath() == "" || strings.HasPrefix(t.PkgPath(), "github.com/oncelog/oncelog/"):
			for _, part := range partsOf(t) {
				if !slices.Contains(all, part) {
					all = append(all, part)
				}
			}
		}
	}
	return found
}

// partsOf returns the types that the declarations of t and of its exported methods mention.
func partsOf(t reflect.Type) (parts []reflect.Type) {
	switch t.Kind() {
	case reflect.Struct:
		for field := range t.Fields() {
			parts = append(parts, field.Type)
		}
	case reflect.Func:
		parts = slices.AppendSeq(slices.Collect(t.Ins()), t.Outs())
	case reflect.Map:
		parts = append(parts, t.Key(), t.Elem())
	case reflect.Array, reflect.Chan, reflect.Pointer, reflect.Slice:
		parts = append(parts, t.Elem())
	}
	if t.Name() != "" && t.Kind() != reflect.Interface {
		t = reflect.PointerTo(t)
	}
	for method := range t.Methods() {
		parts = append(parts, method.Type)
	}
	return parts
}

// The compiler instantiates each of these types again in a user's test, after each edit.
func TestHandlesReachNoGenericType(t *testing.T) {
	for _, root := range []reflect.Type{
		reflect.TypeFor[broker.Broker](), reflect.TypeFor[brokertest.Server](), reflect.TypeFor[brokertest.Cluster](),
	} {
		for _, name := range genericTypes(root) {
			t.Errorf("%v reaches %s: hide it behind an interface, as broker/api.go does", root, name)
		}
	}
}

type (
	inField struct {
		_ map[string][]*struct{ _ atomic.Pointer[int] }
	}
	inMethod struct{}
)

func (*inMethod) Each(func(*atomic.Pointer[int])) {}

func TestGenericTypesAreFound(t *testing.T) {
	for _, root := range []reflect.Type{reflect.TypeFor[inField](), reflect.TypeFor[inMethod]()} {
		if got := genericTypes(root); !slices.Equal(got, []string{"atomic.Pointer[int]"}) {
			t.Errorf("%v reaches %q", root, got)
		}
	}
}

var (
	unexportedMethod = regexp.MustCompile(`(?ms)^func \(\w+ \*?(?:Broker|Replica|Server|Cluster)\) [a-z].*? \{`)
	pointerToPart    = regexp.MustCompile(`\*[a-z][\w.]*`)
)

// methodsWithParts returns the signatures of the handles' unexported methods that have a pointer to an unexported type, or to
// a type of another package than broker.
func methodsWithParts(source string) []string {
	return slices.DeleteFunc(unexportedMethod.FindAllString(source, -1), func(signature string) bool {
		return !pointerToPart.MatchString(strings.ReplaceAll(signature, "*broker.Broker", ""))
	})
}

// The compiler also follows the signatures of unexported methods, which reflection does not show.
func TestMethodsOfHandlesMentionNoParts(t *testing.T) {
	files, err := filepath.Glob("*.go")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range append(files, "../api.go") {
		source, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		for _, signature := range methodsWithParts(string(source)) {
			t.Errorf("%s has %s: make it a function, like faultsOf", name, signature)
		}
	}
	for _, signature := range []string{"func (c *Cluster) member() *member {", "func (s *Server) await(func(*await.Cluster)) {"} {
		if len(methodsWithParts(signature)) != 1 {
			t.Errorf("the test accepts %s", signature)
		}
	}
}
