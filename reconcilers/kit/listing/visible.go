package listing

import (
	"errors"
	"io/fs"
	"slices"
	"strings"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// IsProtected reports whether the plan's readers may lack access to a file: its mode or a directory above it keeps
// other users out, before or after the run. nodes are the file's versions, and the directories that w does not know.
// With --show-sensitive, no file counts as protected.
func IsProtected(w *port.World, file string, nodes ...host.Node) bool {
	if w.Host.Shows.Protected {
		return false
	}
	return slices.ContainsFunc(nodes, keepsOthersOut) || slices.ContainsFunc(host.Ancestors(file), func(dir string) bool {
		n, err := w.Look(dir)
		if _, isPlanned := w.Planned(dir); isPlanned && !keepsOthersOut(n) {
			n, err = w.Dirs.Look(dir)
		}
		return keepsOthersOut(n) || errors.Is(err, fs.ErrPermission)
	})
}

func keepsOthersOut(n host.Node) bool {
	const othersMayEnter = 0o001
	isPrivateFile := n.Type == host.File && !n.WorldReadable()
	isPrivateDir := n.Type == host.Dir && n.Mode&othersMayEnter == 0
	return isPrivateFile || isPrivateDir
}

// A Filter decides which lines of one file a plan shows (docs/design/secrets.md). Every kind that shows a file's diff uses it.
type Filter struct {
	isProtected bool
	// allowedLines are the lines passed to Allow, and keyLines those of private keys.
	allowedLines, keyLines map[string]bool
}

// NewFilter returns the filter for a file with the given versions of its content. See IsProtected.
func NewFilter(isProtected bool, versions ...[]byte) *Filter {
	f := &Filter{isProtected: isProtected, allowedLines: map[string]bool{}, keyLines: map[string]bool{}}
	for _, text := range versions {
		if len(text) <= MaxFileSize {
			addLines(f.keyLines, []byte(strings.Join(scrolls.PrivateKeyLines(string(text)), "\n")))
		}
	}
	delete(f.keyLines, "")
	return f
}

// Allow shows the lines of a text even if the file is protected. Pass only a text that golem wrote, that the scroll has,
// or that everybody could read.
func (f *Filter) Allow(text []byte) { addLines(f.allowedLines, text) }

// addLines adds the lines of a text to a set, in the escaped form that they have in a diff.
func addLines(set map[string]bool, text []byte) {
	for line := range strings.Lines(port.Unified(nil, text)) {
		if line[0] == '+' {
			set[contentOf(line)] = true
		}
	}
}

// contentOf returns a line of a diff without its sign, indentation and line ending.
func contentOf(line string) string {
	return strings.TrimSuffix(strings.TrimSpace(line[1:]), `\r`)
}

// A visibility says whether a line is shown, or why it is hidden.
type visibility int

const (
	shown visibility = iota
	hiddenAsProtected
	hiddenAsKey
)

// visibilityOf is the rule: a private key is never shown, and a protected file shows only golem's and the scroll's lines.
func (f *Filter) visibilityOf(line string) visibility {
	content := contentOf(line)
	bordersKey := len(f.keyLines) > 0 && strings.HasPrefix(content, "-----") && strings.Contains(content, "PRIVATE KEY")
	switch {
	case !strings.Contains("+- ", line[:1]): // a hunk's header, or a remark
		return shown
	case f.keyLines[content], bordersKey:
		return hiddenAsKey
	case f.isProtected && !f.allowedLines[content]:
		return hiddenAsProtected
	}
	return shown
}

// Apply returns a unified diff of the file, in which each run of hidden lines is replaced by their number.
func (f *Filter) Apply(diff string) string {
	if !f.isProtected && len(f.keyLines) == 0 {
		return diff
	}
	var b strings.Builder
	lines := slices.Collect(strings.Lines(diff))
	for len(lines) > 0 {
		sign, why, n := lines[0][:1], f.visibilityOf(lines[0]), 1
		if why == shown {
			b.WriteString(lines[0])
			lines = lines[1:]
			continue
		}
		for n < len(lines) && lines[n][:1] == sign && f.visibilityOf(lines[n]) == why {
			n++
		}
		b.WriteString(sign + why.placeholder(n) + "\n")
		lines = lines[n:]
		if len(lines) > 0 && lines[0][0] == '\\' { // the remark on a hidden line's missing newline
			lines = lines[1:]
		}
	}
	return b.String()
}

func (v visibility) placeholder(lines int) string {
	verb, pronoun := "are", "them"
	if lines == 1 {
		verb, pronoun = "is", "it"
	}
	if v == hiddenAsKey {
		return "(" + phrases.Counted(lines, "line") + " of a private key " + verb + " hidden)"
	}
	return "(" + phrases.Counted(lines, "line") + " " + verb + " hidden; --show-sensitive shows " + pronoun + ")"
}

// HiddenLines returns the lines of a text that the filter hides, so that messages can be kept from quoting them.
func (f *Filter) HiddenLines(text []byte) string {
	var b strings.Builder
	for line := range strings.Lines(string(text)) {
		if f.visibilityOf(" "+strings.TrimRight(line, "\r\n")) != shown {
			b.WriteString(line)
		}
	}
	return b.String()
}
