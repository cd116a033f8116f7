package port

import (
	"fmt"
	"sort"
	"strings"

	"golem/reconcilers/host"
)

// SomeNames formats the first three names and the number of further ones. It sorts names in place.
func SomeNames(names []string) string {
	sort.Strings(names)
	const most = 3
	shown := make([]string, 0, most)
	for _, name := range names[:min(len(names), most)] {
		shown = append(shown, host.Quoted(name))
	}
	text := strings.Join(shown, ", ")
	if more := len(names) - most; more > 0 {
		text += fmt.Sprintf(" and %d more", more)
	}
	return text
}
