package shell

import (
	"fmt"
	"strings"

	"mvdan.cc/sh/v3/expand"
	"mvdan.cc/sh/v3/syntax"
)

// Assignments returns the words that a text of bash assigns, as in NAME=word, export NAME=word and NAME=(word …). It runs nothing.
func Assignments(text string) (map[string][]string, error) {
	file, err := syntax.NewParser().Parse(strings.NewReader(text), "")
	if err != nil {
		return nil, err
	}
	var assigns []*syntax.Assign
	for node := range syntax.Preorder(file) {
		switch node := node.(type) {
		case *syntax.Assign:
			if node.Name != nil && !node.Naked {
				assigns = append(assigns, node)
			}
		case *syntax.SglQuoted:
			if !node.Dollar {
				node.Value = text[node.Left.Offset()+1 : node.Right.Offset()] // the parser drops a CR before a line break
			}
		}
	}
	values := map[string][]string{}
	for _, a := range assigns {
		if values[a.Name.Value], err = wordsOf(a); err != nil {
			return nil, fmt.Errorf("%s: %w", a.Name.Value, err)
		}
	}
	return values, nil
}

func wordsOf(a *syntax.Assign) ([]string, error) {
	var words []*syntax.Word
	if a.Value != nil {
		words = append(words, a.Value)
	} else if a.Array != nil {
		for _, element := range a.Array.Elems {
			words = append(words, element.Value)
		}
	}
	return expand.Fields(&expand.Config{}, words...)
}

// Settings returns the values of a file with one assignment in a line, like os-release(5). As those files' own readers do, it
// skips a line that it cannot read.
func Settings(text string) map[string]string {
	settings := map[string]string{}
	for line := range strings.Lines(text) {
		values, _ := Assignments(line)
		for name, words := range values {
			settings[name] = strings.Join(words, " ")
		}
	}
	return settings
}
