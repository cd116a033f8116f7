package mask

import "slices"

// A Span is a range of bytes in a text.
type Span struct{ From, To int }

// prefixLen is the length of the prefix by which an Index groups its strings.
const prefixLen = 4

// An Index finds many strings in one pass over a text. Its zero value is empty.
type Index struct {
	all        map[string]bool
	lengths    map[string][]int // lengths of the strings, by prefix
	firstBytes [256]bool        // first bytes of all strings
	hasShort   bool             // some string is shorter than prefixLen
}

// Add adds a string, and reports whether it is new. It ignores the empty string.
func (x *Index) Add(s string) bool {
	if s == "" || x.all[s] {
		return false
	}
	if x.all == nil {
		x.all, x.lengths = map[string]bool{}, map[string][]int{}
	}
	x.all[s], x.firstBytes[s[0]] = true, true
	x.hasShort = x.hasShort || len(s) < prefixLen
	if head := s[:min(len(s), prefixLen)]; !slices.Contains(x.lengths[head], len(s)) {
		x.lengths[head] = append(x.lengths[head], len(s))
	}
	return true
}

// Find returns every occurrence of the strings in a text, including those that overlap.
func (x *Index) Find(text string) []Span {
	var found []Span
	shortest := prefixLen
	if x.hasShort {
		shortest = 1
	}
	for at := 0; x.all != nil && at < len(text); at++ {
		if !x.firstBytes[text[at]] {
			continue
		}
		for end := at + shortest; end <= min(len(text), at+prefixLen); end++ {
			for _, n := range x.lengths[text[at:end]] {
				if at+n <= len(text) && x.all[text[at:at+n]] {
					found = append(found, Span{at, at + n})
				}
			}
		}
	}
	return found
}
