package broker_test

import (
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/oncelog/oncelog/broker"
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
func TestTheHandleReachesNoGenericType(t *testing.T) {
	for _, name := range genericTypes(reflect.TypeFor[broker.Broker]()) {
		t.Errorf("Broker reaches %s: hide it behind brokerAPI", name)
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

// methodWithPart matches an unexported method of a handle that has a pointer to an unexported type, or to one of another package.
var methodWithPart = regexp.MustCompile(`(?m)^func \(\w+ \*?(?:Broker|Replica)\) [a-z][^{]*\*[a-z][^{]*`)

// The compiler also follows the signatures of unexported methods, which reflection does not show.
func TestMethodsOfTheHandleMentionNoParts(t *testing.T) {
	source, err := os.ReadFile("api.go")
	if err != nil {
		t.Fatal(err)
	}
	for _, signature := range methodWithPart.FindAll(source, -1) {
		t.Errorf("api.go has %s: make it a function", signature)
	}
	if signature := "func (b *Broker) inner() *core {"; !methodWithPart.MatchString(signature) {
		t.Errorf("the test accepts %s", signature)
	}
}
