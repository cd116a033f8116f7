package mask

import (
	"slices"
	"strings"

	"golem/internal/pattern"
)

// minClippedLen is the length of the shortest prefix or suffix of a secret that is hidden next to an ellipsis.
const minClippedLen = 3

// unitProgress matches systemd's "Starting x.service - Description...", where the dots do not mean truncation.
var unitProgress = pattern.Of(`(?m)^\s*(Starting|Stopping|Reloading) \S+\.service\b.*\.\.\.$`)

// FindClipped returns the spans of truncated secrets: long substrings anywhere, and short ones next to an ellipsis.
func (s *Set) FindClipped(text string) []Span {
	found := s.fragments.Find(text)
	if s.ends.byHead == nil {
		return found
	}
	gaps := ellipses(text)
	for i, gap := range gaps {
		// Look only a little beyond the neighbouring ellipses, so that the work stays linear.
		from, to := 0, len(text)
		if i > 0 {
			from = max(0, gaps[i-1].To-chunkSize)
		}
		if i+1 < len(gaps) {
			to = min(to, gaps[i+1].From+chunkSize)
		}
		before, after := strings.TrimRight(text[from:gap.From], " \n"), strings.TrimLeft(text[gap.To:to], " \n")
		found = append(found, s.ends.prefixesAtEnd(before, from)...)
		found = append(found, s.ends.suffixesAtStart(after, to-len(after))...)
	}
	return found
}

// ellipses returns the places where a program may have clipped a text, in order.
func ellipses(text string) []Span {
	dots := occurrences(text, "...")
	if len(dots) > 0 {
		endsProgress := map[int]bool{}
		for _, line := range unitProgress().FindAllStringIndex(text, -1) {
			endsProgress[line[1]] = true
		}
		dots = slices.DeleteFunc(dots, func(at Span) bool { return endsProgress[at.To] })
	}
	all := append(dots, occurrences(text, "…")...)
	slices.SortFunc(all, byStart)
	return all
}

// An endIndex groups secrets by their first and by their last bytes. Its zero value is empty.
type endIndex struct{ byHead, byTail map[string][]string }

func (x *endIndex) add(secret string) {
	if len(secret) <= minClippedLen {
		return
	}
	if x.byHead == nil {
		x.byHead, x.byTail = map[string][]string{}, map[string][]string{}
	}
	head, tail := secret[:minClippedLen], secret[len(secret)-minClippedLen:]
	x.byHead[head], x.byTail[tail] = append(x.byHead[head], secret), append(x.byTail[tail], secret)
}

// prefixesAtEnd returns the spans in which part ends with the beginning of a secret. offset is added to the spans.
func (x *endIndex) prefixesAtEnd(part string, offset int) (found []Span) {
	for at := max(0, len(part)-MaxWhole); at+minClippedLen <= len(part); at++ {
		clipped := part[at:]
		isClipped := func(secret string) bool { return len(secret) > len(clipped) && strings.HasPrefix(secret, clipped) }
		if slices.ContainsFunc(x.byHead[clipped[:minClippedLen]], isClipped) {
			found = append(found, Span{offset + at, offset + len(part)})
		}
	}
	return found
}

// suffixesAtStart returns the spans in which part begins with the end of a secret. offset is added to the spans.
func (x *endIndex) suffixesAtStart(part string, offset int) (found []Span) {
	for n := minClippedLen; n <= min(len(part), MaxWhole); n++ {
		clipped := part[:n]
		isClipped := func(secret string) bool { return len(secret) > n && strings.HasSuffix(secret, clipped) }
		if slices.ContainsFunc(x.byTail[clipped[n-minClippedLen:]], isClipped) {
			found = append(found, Span{offset, offset + n})
		}
	}
	return found
}
