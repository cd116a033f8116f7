package port

import (
	"cmp"
	"sync"
	"sync/atomic"

	"golem/scrolls"
)

// A table has the resource types that this golem knows. A table never changes, so a lookup needs no lock.
type table struct {
	types  []*ResourceType
	kinds  []*Kind // without the internal ones
	byName map[string]*ResourceType
	byKind map[string]*Kind
}

var (
	known       atomic.Pointer[table] // nil until the first lookup after Register
	registering sync.Mutex
	registered  []func() *ResourceType

	unknownType ResourceType
)

// Register adds resource types to the table, unless it has their names already. The first lookup calls the functions, so that
// golem starts quickly. Only reconcilers/list.go and tests call Register.
func Register(types ...func() *ResourceType) {
	registering.Lock()
	defer registering.Unlock()
	for _, describe := range types {
		registered = append(registered, sync.OnceValue(describe))
	}
	known.Store(nil)
}

func knownTypes() *table {
	if t := known.Load(); t != nil {
		return t
	}
	registering.Lock()
	defer registering.Unlock()
	next := &table{byName: map[string]*ResourceType{}, byKind: map[string]*Kind{}}
	for _, describe := range registered {
		t := describe()
		if next.byName[t.Name] != nil {
			continue
		}
		next.types, next.byName[t.Name] = append(next.types, t), t
		for _, kind := range t.Kinds {
			if next.byKind[kind.Name] = kind; !kind.IsInternal {
				next.kinds = append(next.kinds, kind)
			}
		}
	}
	known.Store(next)
	return next
}

// Types returns all resource types, in the order of reconcilers/list.go. The caller must not change the list.
func Types() []*ResourceType { return knownTypes().types }

// TypeOf returns the resource type with a name. For a type that only a newer golem knows, the result has no Reconciler.
func TypeOf(sort string) *ResourceType { return cmp.Or(knownTypes().byName[sort], &unknownType) }

// TypeOfGlyph returns the type of g's resource, like TypeOf.
func TypeOfGlyph(g *scrolls.Glyph) *ResourceType {
	if kind := FormOf(g); kind != nil {
		return TypeOf(kind.Sort)
	}
	return &unknownType
}

// Kinds returns the kinds that a scroll may declare, in the order in which users see them. The caller must not change the list.
func Kinds() []*Kind { return knownTypes().kinds }

// KindOf returns the kind with a name, or nil if this golem knows none.
func KindOf(name string) *Kind { return knownTypes().byKind[name] }

// FormOf returns the variant of g's kind that applies to g (see Kind.Form), or nil for an unknown kind.
func FormOf(g *scrolls.Glyph) *Kind { return KindOf(g.Kind).Of(g) }
