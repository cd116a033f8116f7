package preview

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"golem/plan"
	"golem/scrolls"
)

// describe returns a glyph's key and arguments for the host's list. If the glyph's file is written, describe omits
// the content, and returns "" unless there are other arguments.
func describe(g *scrolls.Glyph, labelAttr string, isWritten bool) string {
	attrs := maps.Clone(g.Attrs)
	if name, ok := attrs[labelAttr].(string); ok && g.Key == scrolls.MakeKey(g.Kind, name) {
		delete(attrs, labelAttr)
	}
	if isWritten {
		delete(attrs, "content")
		delete(attrs, "content_base64")
		if g.Files["source"] != "" {
			delete(attrs, "source")
		}
		if len(attrs) == 0 {
			return ""
		}
	}
	return plan.Printable(string(g.Key)) + formatValue(map[string]any(attrs), "\n  ") + "\n"
}

// formatValue gives each entry of a map and each line of a text a line of its own, so that diffs are short.
// newline includes the indentation.
func formatValue(value any, newline string) string {
	var b strings.Builder
	switch v := value.(type) {
	case nil:
		return " null"
	case map[string]any:
		for _, name := range slices.Sorted(maps.Keys(v)) {
			b.WriteString(newline + plan.Printable(name) + " =" + formatValue(v[name], newline+"  "))
		}
	case []any:
		var elements []string
		for _, element := range v {
			elements = append(elements, formatValue(element, newline))
		}
		return " [" + strings.TrimPrefix(strings.Join(elements, ","), " ") + "]"
	case string:
		if !strings.Contains(strings.TrimSuffix(v, "\n"), "\n") {
			return " " + strconv.Quote(v)
		}
		for line := range strings.Lines(v) {
			b.WriteString(newline + strconv.Quote(line))
		}
	default:
		return fmt.Sprint(" ", v)
	}
	return b.String()
}
