// Package lists has the set operations on short lists of names that package slices lacks. None changes its arguments' elements.
package lists

import "slices"

// Union returns the distinct names in some lists, sorted, or nil if there are none.
func Union(lists ...[]string) []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(lists...))))
}

// Without returns the names of the first list that are not in the second, in their order.
func Without(names, others []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return slices.Contains(others, name) })
}

// AppendMissing appends the names that a list lacks. Unlike Union, it keeps their order.
func AppendMissing(list, more []string) []string {
	for _, name := range more {
		if !slices.Contains(list, name) {
			list = append(list, name)
		}
	}
	return list
}
