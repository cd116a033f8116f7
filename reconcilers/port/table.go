package port

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"golem/scrolls"
)

// A table has the resource types that this golem knows. Register replaces it whole, so a lookup needs no lock.
type table struct {
	types  []*ResourceType
	kinds  []*Kind // without the internal ones
	byName map[string]*ResourceType
	byKind map[string]*Kind
}

var (
	known       atomic.Pointer[table]
	registering sync.Mutex

	noTable     table
	unknownType ResourceType
)

func knownTypes() *table { return cmp.Or(known.Load(), &noTable) }

// Register adds resource types to the table, unless it has their names already. Only reconcilers/list.go and tests call it.
func Register(types ...*ResourceType) {
	registering.Lock()
	defer registering.Unlock()
	old := knownTypes()
	next := &table{slices.Clip(old.types), slices.Clip(old.kinds), map[string]*ResourceType{}, map[string]*Kind{}}
	maps.Copy(next.byName, old.byName)
	maps.Copy(next.byKind, old.byKind)
	for _, t := range types {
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
