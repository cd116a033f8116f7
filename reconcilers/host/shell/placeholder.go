package shell

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"mvdan.cc/sh/v3/syntax"

	"golem/internal/pattern"
	"golem/scrolls"
)

const (
	placeholder = "%s"
	// variable holds the placeholder's value. The shell never parses the value of a variable, so the value is no code even
	// if golem's parser and the host's shell disagree about the quotes around a placeholder.
	variable  = "golem_value"
	reference = "${" + variable + "}"
)

// Fill returns the command that runs a shell line with a value in place of each %s, as one word.
func Fill(line, value string) ([]string, error) {
	script, _, err := withReferences(line)
	if err != nil {
		return nil, fmt.Errorf("put the value for %%s into the shell line: %w", err)
	}
	words := Words(line)
	head := ""
	if Interpreter(script) != nil { // the #! line stays first
		head, script, _ = strings.Cut(strings.TrimLeft(script, " \t\n"), "\n")
		head += "\n"
	}
	words[len(words)-1] = head + variable + "=" + Quote(value) + "; " + script
	return words, nil
}

// CheckPlaceholders reports whether a shell line has a %s that Fill replaces, or the problem for which Fill would fail.
func CheckPlaceholders(attr, line string) (hasPlaceholder bool, problems []scrolls.Problem) {
	if !strings.Contains(line, placeholder) {
		return false, nil
	}
	_, count, err := withReferences(line)
	if err != nil {
		detail := fmt.Sprintf("golem cannot put a value in place of %%s: %s.", err)
		return true, []scrolls.Problem{{Attr: attr, Summary: "Invalid shell line", Detail: detail}}
	}
	return count > 0, nil
}

// A quoting says how the shell reads a part of a line.
type quoting int

const (
	unquoted quoting = iota
	singleQuoted
	doubleQuoted   // also a here-document
	literalHeredoc // a here-document with a quoted delimiter, in which the shell expands nothing
	arithmetic
	shellSyntax // a comment, or an operator as in ${name%s}
)

// A span is a part of a line with one quoting. The innermost span counts.
type span struct {
	from, to int
	quoting  quoting
	heredoc  *syntax.Redirect // set for literalHeredoc
}

// An edit replaces line[from:to].
type edit struct {
	from, to int
	text     string
}

const assignFirst = "Assign it first, as in v=%s, and use the variable there"

// withReferences replaces each placeholder with a reference to the variable, and counts the placeholders.
func withReferences(line string) (script string, count int, err error) {
	if interpreter := Interpreter(line); interpreter != nil && !isShell(interpreter) {
		return "", 0, errors.New("the #! line names no shell. Put the program into a file, and pass the value as an argument")
	}
	spans, err := spansOf(line)
	if err != nil {
		return "", 0, err
	}
	var edits []edit
	opened := map[*syntax.Redirect]bool{}
	for at := range len(line) {
		if !strings.HasPrefix(line[at:], placeholder) {
			continue
		}
		s, text := innermost(spans, at), reference
		isExpanded := s.quoting == unquoted || s.quoting == doubleQuoted
		switch {
		case s.quoting == shellSyntax:
			continue
		case s.quoting == arithmetic: // bash evaluates a variable's text there
			return "", 0, errors.New("it stands in arithmetic, where the value would be code. " + assignFirst)
		case isExpanded && endsInEscape().MatchString(line[:at]):
			return "", 0, errors.New(`it stands right after \ or $. ` + assignFirst)
		case s.quoting == unquoted:
			text = `"` + reference + `"`
		case s.quoting == singleQuoted:
			text = `'"` + reference + `"'`
		case s.quoting == literalHeredoc && !opened[s.heredoc]:
			opened[s.heredoc] = true
			more, err := openHeredoc(line, s)
			if err != nil {
				return "", 0, err
			}
			edits = append(edits, more...)
		}
		edits, count = append(edits, edit{at, at + len(placeholder), text}), count+1
	}
	slices.SortFunc(edits, func(a, b edit) int { return cmp.Compare(a.from, b.from) })
	var b strings.Builder
	done := 0
	for _, e := range edits {
		b.WriteString(line[done:e.from] + e.text)
		done = e.to
	}
	return b.String() + line[done:], count, nil
}

var (
	// endsInEscape matches a text whose last character would change the meaning of a quote or a reference after it.
	endsInEscape    = pattern.Of(`(^|[^\\])(\\\\)*\\$|(^|[^\\$])\$$`)
	quotedDelimiter = pattern.Of(`^(?:'(\w+)'|"(\w+)"|\\(\w+))$`)
)

// openHeredoc returns the edits that let the shell expand a literal here-document, and keep its present text as it is.
func openHeredoc(line string, s span) ([]edit, error) {
	from, to := offsets(s.heredoc.Word)
	name := quotedDelimiter().FindStringSubmatch(line[from:to])
	if name == nil {
		return nil, errors.New("it stands in a here-document with an unusual delimiter. Write <<'END'")
	}
	edits := []edit{{from, to, name[1] + name[2] + name[3]}}
	for at := s.from; at < s.to; at++ {
		if strings.ContainsRune("\\$`", rune(line[at])) {
			edits = append(edits, edit{at, at + 1, `\` + line[at:at+1]})
		}
	}
	return edits, nil
}

func offsets(n syntax.Node) (from, to int) { return int(n.Pos().Offset()), int(n.End().Offset()) }

// spansOf parses a line. Each span comes after the spans that enclose it.
func spansOf(line string) (spans []span, err error) {
	file, err := syntax.NewParser(syntax.Variant(syntax.LangPOSIX), syntax.KeepComments(true)).Parse(strings.NewReader(line), "")
	if err != nil {
		return nil, fmt.Errorf("sh cannot read the line, at %w", err)
	}
	add := func(n syntax.Node, q quoting) {
		from, to := offsets(n)
		spans = append(spans, span{from: from, to: to, quoting: q})
	}
	syntax.Walk(file, func(node syntax.Node) bool {
		switch n := node.(type) {
		case *syntax.SglQuoted:
			add(n, singleQuoted)
		case *syntax.DblQuoted:
			add(n, doubleQuoted)
		case *syntax.CmdSubst:
			add(n, unquoted)
		case *syntax.ArithmExp:
			add(n, arithmetic)
		case *syntax.Comment:
			add(n, shellSyntax)
		case *syntax.ParamExp:
			add(n, shellSyntax)
			if n.Exp != nil && n.Exp.Word != nil {
				add(n.Exp.Word, unquoted)
			}
		case *syntax.Redirect:
			if n.Hdoc == nil {
				break
			}
			add(n.Word, shellSyntax)
			add(n.Hdoc, doubleQuoted)
			if from, to := offsets(n.Word); strings.ContainsAny(line[from:to], `'"\`) {
				spans[len(spans)-1].quoting, spans[len(spans)-1].heredoc = literalHeredoc, n
			}
		}
		return true
	})
	return spans, nil
}

// innermost returns the span that decides the quoting at an offset. Arithmetic decides for everything in it.
func innermost(spans []span, at int) (found span) {
	for _, s := range spans {
		if s.from <= at && at < s.to && found.quoting != arithmetic {
			found = s
		}
	}
	return found
}
