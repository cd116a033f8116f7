package scrolls

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/agext/levenshtein"
)

// didYouMean is a sentence that offers the likeliest of the known words, or "".
func didYouMean(given string, known []string) string {
	if best := Likeliest(given, known); best != "" {
		return fmt.Sprintf(" Did you mean %q?", best)
	}
	return ""
}

// insteadOf is what to write instead of an argument that is not there: what golem has for another tool's, the likeliest
// one, or else all that there are.
func insteadOf(given string, known []string) string {
	return cmp.Or(other(otherArguments, given), didYouMean(given, known),
		fmt.Sprintf(" The arguments are %s.", strings.Join(slices.Sorted(slices.Values(known)), ", ")))
}

// Likeliest is the one of the known words that a mistyped one most likely stands for, or "".
// Of a key the kind may be missing.
func Likeliest(given string, known []string) string {
	best, least := "", min(2, len(given)/2)+1
	for _, word := range slices.Sorted(slices.Values(known)) {
		if _, identity, ok := strings.Cut(word, ":"); ok && identity == given && given != "" {
			return word
		}
		d := levenshtein.Distance(given, word, nil)
		if d == 2 && swapped(given, word) || strings.EqualFold(given, word) {
			d = 1
		}
		if d < least {
			best, least = word, d
		}
	}
	return best
}

// swapped says whether two words differ by two neighbouring letters that changed places.
func swapped(a, b string) bool {
	for i := 1; i < len(a) && len(a) == len(b); i++ {
		if a[:i-1] == b[:i-1] && a[i-1] == b[i] && a[i] == b[i-1] && a[i+1:] == b[i+1:] {
			return true
		}
	}
	return false
}
