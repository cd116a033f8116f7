package formats

import "strings"

// stretchPostfix extends a row of main.cf over the following lines that begin with white space, including blank lines
// and comments between them.
func (s *sheet) stretchPostfix(r *row) {
	for from := r.end; from < len(s.text); {
		content, end := lineEnd(s.text, from)
		start := skipBlank(s.text, from, content)
		isSkipped := start == content || s.text[start] == '#'
		if !isSkipped && start == from {
			return
		}
		if !isSkipped {
			r.end = end
		}
		from = end
	}
}

// readPostfix joins the lines of a value with one space each, and skips the comments between them.
func readPostfix(raw string) string {
	var parts []string
	for i, line := range strings.Split(raw, "\n") {
		line = strings.TrimSpace(line)
		isComment := i > 0 && strings.HasPrefix(line, "#")
		if line != "" && !isComment {
			parts = append(parts, line)
		}
	}
	return strings.Join(parts, " ")
}

// postfixReference matches the valid uses of a dollar sign in main.cf: $$, $name, ${name} and $(name).
var postfixReference = lazyRegexp(`\$(\$|\w|\{[^}]+\}|\([^)]+\))`)

// hasStrayDollar reports whether a value has a "$" that begins no reference to a parameter. Postfix refuses such a value.
func hasStrayDollar(value string) bool {
	return strings.Contains(postfixReference().ReplaceAllString(value, ""), "$")
}
