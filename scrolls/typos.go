package scrolls

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/agext/levenshtein"

	"golem/scrolls/othertools"
)

// didYouMean returns a sentence that suggests the closest known word, or "".
func didYouMean(given string, known []string) string {
	if best := Likeliest(given, known); best != "" {
		return fmt.Sprintf(" Did you mean %q?", best)
	}
	return ""
}

// suggestArgument returns a hint for an unknown argument: golem's equivalent of another tool's argument, the closest
// match, or the list of all arguments.
func suggestArgument(given string, known []string) string {
	return cmp.Or(hintFor(argumentHints, given), withLeadingSpace(othertools.Argument(given, known)), didYouMean(given, known),
		fmt.Sprintf(" The arguments are %s.", strings.Join(slices.Sorted(slices.Values(known)), ", ")))
}

// Likeliest returns the known word closest to a mistyped one, or "". A key also matches if given omits its kind.
func Likeliest(given string, known []string) string {
	best, least := "", min(2, len(given)/2)+1
	for _, word := range slices.Sorted(slices.Values(known)) {
		if _, identity, ok := strings.Cut(word, ":"); ok && identity == given && given != "" {
			return word
		}
		d := levenshtein.Distance(given, word, nil)
		if (d == 2 && isTransposition(given, word)) || strings.EqualFold(given, word) {
			d = 1
		}
		if d < least {
			best, least = word, d
		}
	}
	return best
}

// isTransposition reports whether a and b differ only by two swapped adjacent letters.
func isTransposition(a, b string) bool {
	for i := 1; i < len(a) && len(a) == len(b); i++ {
		if a[:i-1] == b[:i-1] && a[i-1] == b[i] && a[i] == b[i-1] && a[i+1:] == b[i+1:] {
			return true
		}
	}
	return false
}
