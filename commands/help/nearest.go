package help

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/agext/levenshtein"

	"golem/commands/modules"
	"golem/reconcilers/port"
	"golem/scrolls"
)

const maxNearest = 3

// Nearest returns the names that Explain knows and that may be meant by an unknown one, best first. Those are the names with a
// similar spelling, or else those whose text has the word most often.
func Nearest(given string) ([]string, error) {
	pages, err := namesOfPages()
	if err != nil || given == "" {
		return nil, err
	}
	word := strings.ToLower(given)
	nearest := speltLike(word, slices.Concat(pages, scrolls.FunctionNames()))
	if len(nearest) == 0 {
		nearest, err = mentioning(word, pages)
	}
	return nearest[:min(len(nearest), maxNearest)], err
}

// namesOfPages returns the kinds, keywords, topics and modules, sorted.
func namesOfPages() ([]string, error) {
	names := slices.Concat(slices.Collect(maps.Keys(KeywordHeadings())), Topics())
	for _, kind := range port.Kinds() {
		names = append(names, kind.Name)
	}
	all, err := modules.All()
	for _, m := range all {
		names = append(names, m.Name)
	}
	slices.Sort(names)
	return slices.Compact(names), err
}

// speltLike returns the names that differ from a word by a typo, contain it, or begin it.
func speltLike(word string, names []string) []string {
	const shortestPart = 4 // a shorter one is in too many words
	likeliest := scrolls.Likeliest(word, names)
	distance := func(name string) int {
		if name == likeliest { // which counts two swapped letters as one typo
			return 0
		}
		return levenshtein.Distance(word, name, nil)
	}
	var similar []string
	for _, name := range names {
		isTypo := distance(name) <= len(word)/3
		isPart := min(len(word), len(name)) >= shortestPart && (strings.Contains(name, word) || strings.HasPrefix(word, name))
		if isTypo || isPart {
			similar = append(similar, name)
		}
	}
	slices.SortFunc(similar, func(a, b string) int { return cmp.Or(cmp.Compare(distance(a), distance(b)), cmp.Compare(a, b)) })
	return slices.Compact(similar) // a kind and a function may have one name
}

// mentioning returns the names whose text has a word, those with the most mentions first. Of names with the same text, it takes one.
func mentioning(word string, names []string) ([]string, error) {
	mentions, seen := map[string]int{}, map[string]bool{}
	for _, name := range names {
		text, err := explainOwnName(name)
		if err != nil {
			return nil, err
		}
		if n := strings.Count(strings.ToLower(text), word); n > 0 && !seen[text] {
			mentions[name], seen[text] = n, true
		}
	}
	return slices.SortedFunc(maps.Keys(mentions), func(a, b string) int {
		return cmp.Or(cmp.Compare(mentions[b], mentions[a]), cmp.Compare(a, b))
	}), nil
}
