package command

import "slices"

// Args implements cli.Args for arguments that golem gives a command itself.
type Args []string

// Get implements cli.Args.
func (a Args) Get(n int) string {
	if n >= len(a) {
		return ""
	}
	return a[n]
}

// First implements cli.Args.
func (a Args) First() string { return a.Get(0) }

// Tail implements cli.Args.
func (a Args) Tail() []string { return slices.Clone(a[min(1, len(a)):]) }

// Len implements cli.Args.
func (a Args) Len() int { return len(a) }

// Present implements cli.Args.
func (a Args) Present() bool { return len(a) > 0 }

// Slice implements cli.Args.
func (a Args) Slice() []string { return slices.Clone(a) }
