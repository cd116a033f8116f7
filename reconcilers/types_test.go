package reconcilers_test

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"golem/reconcilers/port"
)

// missingParts returns a message for each part that a resource type must set, and does not.
func missingParts(t *port.ResourceType) (messages []string) {
	lacks := func(why, write string) {
		messages = append(messages, fmt.Sprintf("the type %q %s. In its type.go, write:\n\t%s", t.Name, why, write))
	}
	if t.Reconciler == nil {
		lacks("has no reconciler", "Reconciler: r,")
		return messages
	}
	for _, kind := range t.Kinds {
		if kind.Identity == nil && kind.Kind.Shape == nil {
			messages = append(messages, fmt.Sprintf("the kind %q has no key. In its kind.go, write:\n\t%s", kind.Name,
				`Identity: func(a scrolls.Attrs) []string { return []string{argumentsOf(a).name} },`))
		}
		if kind.Triggers != nil && kind.Form == nil && (t.Triggers.Fire == nil || t.Triggers.Foretell == nil) {
			lacks("has triggers, and cannot fire them", "Triggers: port.Triggers{Foretell: r.Foretell, Fire: r.Fire},")
		}
	}
	var visit func(prefix string, parts reflect.Value)
	visit = func(prefix string, parts reflect.Value) {
		for field, part := range parts.Fields() {
			_, hasMethod := reflect.TypeOf(t.Reconciler).MethodByName(field.Name)
			switch {
			case part.Kind() == reflect.Struct:
				visit(field.Name+".", part)
			case part.Kind() == reflect.Func && part.IsNil() && hasMethod:
				lacks("has a method that golem never calls", fmt.Sprintf("t.%s%s = r.%[2]s", prefix, field.Name))
			}
		}
	}
	visit("", reflect.ValueOf(*t))
	return messages
}

func TestEveryResourceTypeListsItsParts(t *testing.T) {
	for _, own := range port.Types() {
		for _, message := range missingParts(own) {
			t.Error(message)
		}
	}
}

func TestAMissingPartIsNamedWithItsText(t *testing.T) {
	for want, omit := range map[string]func(*port.ResourceType){
		"Reconciler: r,":          func(own *port.ResourceType) { own.Reconciler = nil },
		"t.Undoing.Halt = r.Halt": func(own *port.ResourceType) { own.Undoing.Halt = nil },
		"Triggers: port.Triggers": func(own *port.ResourceType) { own.Triggers.Fire = nil },
	} {
		own := *port.TypeOf(port.ProcessSort)
		omit(&own)
		if got := strings.Join(missingParts(&own), "\n"); !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
