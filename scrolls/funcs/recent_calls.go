package funcs

import (
	"reflect"
	"slices"
	"sync"

	"github.com/zclconf/go-cty/cty"
)

const (
	// minLargeSize is the number of elements, at any depth, from which a value is large. bytesPerElement of a string count as one.
	minLargeSize    = 100
	bytesPerElement = 16
	// maxRecentCalls is the number of results that are kept for each function.
	maxRecentCalls = 8
)

// Remembering returns a Body that reuses the results of body's last calls with a large argument.
func Remembering(body Body) Body {
	type outcome struct {
		value cty.Value
		err   error
	}
	var recent RecentCalls[outcome]
	return func(args []cty.Value) (cty.Value, error) {
		if !slices.ContainsFunc(args, IsLarge) {
			return body(args)
		}
		found := recent.result(args, func() (o outcome) {
			o.value, o.err = body(args)
			return o
		})
		return found.value, found.err
	}
}

// RecentCalls holds the last results of one function.
type RecentCalls[T any] struct {
	mu    sync.Mutex
	calls []call[T] // the last used first
}

type call[T any] struct {
	args   []cty.Value
	result T
}

// Result returns the result of an earlier call with the same arguments, or else calls compute. A failure is not kept.
// Goroutines do not wait for each other's compute.
func (r *RecentCalls[T]) Result(args []cty.Value, compute func() (T, error)) (T, error) {
	if found, ok := r.find(args); ok {
		return found, nil
	}
	fresh, err := compute()
	if err != nil {
		return fresh, err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.calls = slices.Insert(r.calls[:min(len(r.calls), maxRecentCalls-1)], 0, call[T]{args, fresh})
	return fresh, nil
}

// find returns the result of an earlier call with the same arguments, and moves that call to the front.
func (r *RecentCalls[T]) find(args []cty.Value) (result T, ok bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	at := slices.IndexFunc(r.calls, func(c call[T]) bool { return slices.EqualFunc(c.args, args, isSameValue) })
	if at < 0 {
		return result, false
	}
	found := r.calls[at]
	r.calls = slices.Insert(slices.Delete(r.calls, at, at+1), 0, found)
	return found.result, true
}

// About returns the result of compute, which depends only on value. It remembers that result if value is a large collection.
func (r *RecentCalls[T]) About(value cty.Value, compute func() T) T {
	if value.Type() == cty.String || !IsLarge(value) {
		return compute()
	}
	return r.result([]cty.Value{value}, compute)
}

// result is Result for a computation that cannot fail.
func (r *RecentCalls[T]) result(args []cty.Value, compute func() T) T {
	found, _ := r.Result(args, func() (T, error) { return compute(), nil })
	return found
}

// isSameValue reports whether a and b are equal, with their marks. Large collections count only if they are one in memory.
func isSameValue(a, b cty.Value) bool {
	if a.Type() == cty.String || !IsLarge(a) {
		return (b.Type() == cty.String || !IsLarge(b)) && a.RawEquals(b)
	}
	a, marksA := a.Unmark()
	b, marksB := b.Unmark()
	address := addressOf(a)
	return address != 0 && address == addressOf(b) && marksA.Equal(marksB)
}

// addressOf returns the address of an unmarked collection's elements, or 0. Values never change, so equal addresses mean
// equal values. cty offers no such comparison, so this reads its private fields. If those change, calls only get slower.
func addressOf(collection cty.Value) uintptr {
	elements := reflect.ValueOf(collection).FieldByName("v")
	if elements.Kind() == reflect.Interface {
		elements = elements.Elem()
	}
	if elements.Kind() == reflect.Struct && collection.Type().IsSetType() {
		elements = elements.FieldByName("vals")
	}
	if kind := elements.Kind(); kind != reflect.Map && kind != reflect.Slice {
		return 0
	}
	return elements.Pointer()
}

// IsLarge reports whether a result that is computed from value is worth remembering.
func IsLarge(value cty.Value) bool { return subtractElements(value, minLargeSize) <= 0 }

// subtractElements subtracts the number of elements in value from left. It stops as soon as nothing is left.
func subtractElements(value cty.Value, left int) int {
	switch value, _ = value.Unmark(); {
	case !value.IsKnown() || value.IsNull():
	case value.Type() == cty.String:
		left -= len(value.AsString()) / bytesPerElement
	case value.CanIterateElements():
		if left -= value.LengthInt(); left <= 0 {
			break
		}
		for it := value.ElementIterator(); left > 0 && it.Next(); {
			_, element := it.Element()
			left = subtractElements(element, left)
		}
	}
	return left
}
