package syntax

import "fmt"

// CheckJSON is Check for JSON, whose strings are no templates.
func CheckJSON(src []byte) error {
	depth, tokens, inString := 0, 0, false
	for i := 0; i < len(src); i++ {
		switch c := src[i]; {
		case inString && c == '\\':
			i++
		case inString:
			inString = c != '"' && c >= ' ' // the parser ends a string at a control character
		case c == '"':
			inString = true
			tokens++
		case c == '[', c == '{':
			depth++
			tokens++
		case c == ']', c == '}':
			depth = max(0, depth-1)
		case c == ',', c == ':':
			tokens++
		}
		if depth > maxNesting {
			return fmt.Errorf("it has more than %d nested lists and objects", maxNesting)
		}
	}
	if tokens > maxTokens {
		return fmt.Errorf("it has more than %d values and signs", maxTokens)
	}
	return nil
}
