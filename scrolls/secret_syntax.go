package scrolls

import (
	"bytes"
	"strings"

	"golem/internal/pattern"
)

// badSyntax marks a diagnostic as a syntax error. Without a syntax tree, the sensitive parts of the snippet must be
// guessed.
type badSyntax struct{}

var (
	// secretWord matches the words that suggest a sensitive value in a block.
	secretWord = pattern.Of(`\b(sensitive|` + strings.Join(alwaysSecretArguments, "|") + `)\b`)
	// blockHeader matches the first line of a locals block, or of a block with labels.
	blockHeader = pattern.Of(`^[ \t]*(locals|[A-Za-z_][\w-]*([ \t]+("[^"]*"|[\w-]+))+)[ \t]*\{[ \t]*`)
	// heredocStart matches the end of a line after which a heredoc begins.
	heredocStart = pattern.Of(`<<-?([A-Za-z_][\w-]*)[ \t]*$`)
	// argumentPrefix matches a line up to its value.
	argumentPrefix = pattern.Of(`^[ \t]*([A-Za-z_][\w-]*[ \t]*=)?[ \t]*`)
	// harmlessValue matches values that may be shown.
	harmlessValue = pattern.Of(`^(true|false|[\[\](){},]*)$`)
)

// guessHiddenRanges returns the ranges to hide in lines that do not parse: every value, if their block contains a
// secretWord.
func guessHiddenRanges(src []byte, start, end int) []hiddenRange {
	lines := splitSourceLines(src)
	first, last, near := 0, 0, false
	for i, l := range lines {
		if l.startsBlock && l.offset <= start {
			first = i
		}
		if l.offset < end {
			last = i
		}
	}
	for i := first; i < len(lines) && (i <= last || !lines[i].startsBlock); i++ {
		near = near || secretWord().Match(lines[i].text)
	}
	if !near {
		return nil
	}
	var all []hiddenRange
	for _, l := range lines[first : last+1] {
		shown := argumentPrefix().Find(l.text)
		if l.startsBlock {
			shown = blockHeader().Find(l.text)
		}
		from := len(shown)
		rest := bytes.TrimSpace(l.text[from:])
		if harmlessValue().Match(rest) {
			continue
		}
		at := hiddenRange{max(l.offset+from, start), min(l.offset+from+len(rest), end)}
		if at.from < at.to {
			all = append(all, at)
		}
	}
	return all
}

// A sourceLine is one line of a file with its offset. startsBlock is set if it matches blockHeader.
type sourceLine struct {
	offset      int
	text        []byte
	startsBlock bool
}

// splitSourceLines splits a file into lines. No block begins within a heredoc.
func splitSourceLines(src []byte) []sourceLine {
	var all []sourceLine
	at, until := 0, ""
	for text := range bytes.Lines(src) {
		l := sourceLine{offset: at, text: bytes.TrimRight(text, "\r\n")}
		at += len(text)
		if until != "" {
			if string(bytes.TrimSpace(l.text)) == until {
				until = ""
			}
		} else {
			l.startsBlock = blockHeader().Match(l.text)
			if found := heredocStart().FindSubmatch(l.text); found != nil {
				until = string(found[1])
			}
		}
		all = append(all, l)
	}
	return all
}
