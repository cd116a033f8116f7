package edit

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
)

var LineKind = port.Kind{
	Sort: port.PathSort, Traced: true,
	Kind: scrolls.Kind{
		Name: "line", Version: 1, SharedByScrolls: true,
		Doc: "One line in a file that is also edited by others. golem adds the line if the file does not have it: at the end, or " +
			"where `before` or `after` says, with the same line ending as its neighbours. With both, the line must be between " +
			"those two. With `match`, it replaces the line that matches, and is added only if none does. `ensure = \"absent\"` " +
			"removes every equal line, or every line that matches.\n\n" +
			"If the path is a link, golem edits the real file. In the key, `absent:` stands before the text of a line that is to " +
			"be absent, and a `match` replaces the text. golem creates a missing file, but not for a `match`. When you remove the glyph from the scroll, " +
			"only golem's line is removed, and the lines that it replaced or removed come back. A line that was there before " +
			"golem stays. A file that golem created is removed if nothing else was added.",
		Attrs: []scrolls.Attr{
			pathAttr,
			{
				Name: "line", Type: cty.String, Exposed: scrolls.InContent, Default: "required, except with `ensure = \"absent\"` and a `match`",
				Doc:       "The text of the line, without its line ending. It is taken literally. A sensitive line needs a `match`.",
				Sensitive: "Write a match: that stands in the key then.",
			},
			{Name: "match", Type: cty.String, Doc: "A regular expression for the line to replace. It is tried on each line, without the line ending."},
			{
				Name: "on_many", Type: cty.String, Default: "`error`",
				Doc: "Which line to replace if several match: `first`, `last` or `all`. With `error`, several matches are an error. " +
					"Without `on_many`, a `match` that is the line itself takes an equal line, or else the last match.",
			},
			{Name: "before", Type: cty.String, Doc: "A regular expression. A new line is added before the first line that matches, or at the end if none does."},
			{
				Name: "after", Type: cty.String, Doc: "A regular expression. A new line is added after the last line that matches, or at the end if none does. With " +
					"`before` too, the line must be between the first line that matches `after` and the next one that matches " +
					"`before`; equal lines elsewhere do not count.",
			},
			{Name: "ensure", Type: cty.String, Default: "`present`", Doc: "Whether the file has the line: `present` or `absent`."},
			ValidateAttr,
		},
		Identity: lineIdentity, Normalize: dropPlaceIfAbsent, Check: checkLine,
		Canonical: func(a scrolls.Attrs) scrolls.Attrs { return port.Without(a, "validate") },
		Surface:   func(a scrolls.Attrs) (string, bool) { return pathOf(a), false },
	},
	Edit:  &port.Edit{Put: putLine, Peel: peelLine, Holds: lineHolds, Tell: describe, Note: matchWarning, OnlyRemoves: OnlyRemoves},
	Shape: "line:PATH:LINE",
}

func lineIdentity(a scrolls.Attrs) []string {
	args := lineArgumentsOf(a)
	parts := []string{args.path}
	if args.absent {
		parts = append(parts, "absent")
	}
	if args.isBetween() {
		parts = append(parts, "after "+args.after)
	}
	if args.match != "" {
		return append(parts, args.match)
	}
	return append(parts, args.line)
}

func checkLine(a scrolls.Attrs) []scrolls.Problem {
	args := lineArgumentsOf(a)
	problems := port.Problems(append(host.CheckPath("path", args.path), checkRegexps(a, "match", "before", "after")...))
	problems = append(problems, CheckValidate(a)...)
	switch {
	case !args.hasLine && args.absent && args.match != "":
	case !args.hasLine:
		problems = append(problems, scrolls.Problem{Summary: "Missing argument", Detail: `A line needs the argument "line".`})
	case args.line == "":
		problems.Add("line", "Line is empty", "An empty line cannot be told from any other empty line.")
	case strings.ContainsAny(args.line, "\n\r\x00"):
		problems.Add("line", "Line holds a line break", "A line is one line, without its ending. Declare several lines as several glyphs.")
	}
	return append(problems, checkLineWords(args)...)
}

// checkLineWords validates the arguments "ensure" and "on_many", and their combination with the other arguments.
func checkLineWords(args lineArguments) []scrolls.Problem {
	var problems port.Problems
	if args.hasEnsure && args.ensure != "present" && args.ensure != "absent" {
		problems.Add("ensure", "Invalid value", fmt.Sprintf("%q is not known here. Write \"present\" or \"absent\".", args.ensure))
	}
	if args.hasOnMany && !slices.Contains([]string{"error", "first", "last", "all"}, args.onMany) {
		problems.Add("on_many", "Invalid value", fmt.Sprintf("%q is not known here. Write \"error\", \"first\", \"last\" or \"all\".", args.onMany))
	}
	if args.hasOnMany && !args.hasMatch {
		problems.Add("on_many", "Argument does not apply here", "It says which of several matches is meant; write a match too.")
	}
	return problems
}

// dropPlaceIfAbsent ignores the arguments that say where a present line goes. With both before and after, they limit
// the lines to remove.
func dropPlaceIfAbsent(a scrolls.Attrs) {
	if args := lineArgumentsOf(a); args.absent {
		anchor, _ := args.soleAnchor()
		delete(a, anchor)
		delete(a, "on_many")
	}
}

// A lineInverse is the undo data for lines that golem added, replaced or removed. It is empty if the file was already
// correct.
type lineInverse struct {
	Added bool `json:"added"`
	// Sep is the line ending that golem added to the preceding line, which had none.
	Sep string `json:"sep,omitempty"`
	// Prev is a hash of the preceding line. It distinguishes golem's line from an identical line that somebody else added.
	Prev string `json:"prev,omitempty"`
	// Up is a hash of the second line above golem's, as a fallback if somebody edits the line directly above.
	Up string `json:"up,omitempty"`
	// CR is true if the preceding line ended in a bare carriage return.
	CR bool `json:"cr,omitempty"`
	// Swaps are the lines that golem replaced or removed, in order.
	Swaps []exchange `json:"swaps,omitempty"`
	// Sum and Len are the hash and length of the file after the edit. The field Of counts the copies of the declared line
	// in that file. All three are only set if golem replaced or removed lines.
	Sum string `json:"sum,omitempty"`
	Len int    `json:"len,omitempty"`
	Of  int    `json:"of,omitempty"`
}

// isEmpty reports whether the edit changed nothing, because the file was already correct.
func (inv lineInverse) isEmpty() bool { return !inv.Added && len(inv.Swaps) == 0 }

var errUTF16 = errors.New("it is UTF-16 text, which has no lines of bytes; declare the whole file instead")

// putLine implements port.Edit.Put: it adds, replaces or removes the declared line in content.
func putLine(g *scrolls.Glyph, content []byte, hint int) (port.PutResult, error) {
	if isUTF16(content) {
		return port.PutResult{}, errUTF16
	}
	args := lineArgumentsOf(g.Attrs)
	if args.absent {
		return removeLines(args, content)
	}
	targets, there, err := findTargets(args, content)
	switch {
	case err != nil:
		return port.PutResult{}, err
	case len(targets) > 0:
		return replaceRows(content, targets, []byte(args.line)), nil
	case there:
		return port.PutResult{Content: content, Inverse: host.Encode(lineInverse{})}, nil
	}
	at, err := insertionPoint(args.placement, content, hint)
	if err != nil {
		return port.PutResult{}, err
	}
	out, inv := insert(content, at, []byte(args.line))
	return port.PutResult{Content: out, Inverse: host.Encode(inv), Changed: true}, nil
}

// peelLine implements port.Edit.Peel: it undoes the line edit in content.
func peelLine(g *scrolls.Glyph, inverse json.RawMessage, content []byte) port.PeelResult {
	args := lineArgumentsOf(g.Attrs)
	inv, err := readLineInverse(inverse)
	switch {
	case err != nil, inv.isEmpty():
		return port.PeelResult{Content: content, Tail: -1}
	case len(inv.Swaps) > 0 && args.absent:
		return inv.restoreRemoved(content)
	case len(inv.Swaps) > 0:
		return inv.restoreReplaced(content, []byte(args.line), ForRepair)
	}
	text := []byte(args.line)
	from, to := spanOf(args.placement, content)
	start, end := findLine(content[from:to], text, inv.Prev)
	if start, end = start+from, end+from; start < from {
		start, end = findLine(content, text, inv.Prev)
	}
	if start < 0 {
		return port.PeelResult{Content: content, Tail: -1}
	}
	return port.PeelResult{Content: inv.cut(content, start, end), Tail: len(content) - end}
}

// trimSep removes the line ending that golem added to the preceding line, including the carriage return if the file has
// been converted to CRLF since.
func trimSep(before []byte, inv lineInverse) []byte {
	before, found := bytes.CutSuffix(before, []byte(inv.Sep))
	if found && inv.Sep == "\n" && !inv.CR {
		before = bytes.TrimSuffix(before, []byte("\r"))
	}
	return before
}

// lineHolds implements port.Edit.Holds: it reports whether content already satisfies the line glyph.
func lineHolds(g *scrolls.Glyph, content []byte) bool {
	args := lineArgumentsOf(g.Attrs)
	if args.absent {
		targets, err := linesToRemove(args, content)
		return err == nil && len(targets) == 0
	}
	targets, there, err := findTargets(args, content)
	return err == nil && len(targets) == 0 && there
}

// findLine returns the byte range of a line that equals text, including its line ending, or -1. The comparison ignores
// line endings and a byte order mark. Among duplicates, it prefers those whose preceding line has the given hash, and
// takes the last.
func findLine(content, text []byte, prev string) (start, end int) {
	// Try the last line first: edits are undone newest first, and most lines were appended.
	start, end, exact := findLineFrom(content, lastLine(content), text, prev)
	if !exact {
		start, end, _ = findLineFrom(content, 0, text, prev)
	}
	return start, end
}

// findLineFrom is like findLine, but starts at an offset. exact is true if the preceding line has the hash prev.
func findLineFrom(content []byte, from int, text []byte, prev string) (start, end int, exact bool) {
	start, end = -1, -1
	for from < len(content) {
		i := bytes.Index(content[from:], text)
		if i < 0 {
			break
		}
		i += from
		from = i + 1
		stop := i + len(text)
		if !startsLine(content, i) {
			continue
		}
		rest := content[stop:]
		switch {
		case len(rest) == 0:
		case rest[0] == '\n':
			stop++
		case len(rest) > 1 && rest[0] == '\r' && rest[1] == '\n':
			stop += 2
		case len(rest) == 1 && rest[0] == '\r':
			stop++
		default:
			continue
		}
		from = max(stop, i+1)
		fits := prev != "" && lineBefore(content, i) == prev
		if fits || !exact {
			start, end, exact = i, stop, fits
		}
	}
	return start, end, exact
}

// bom is UTF-8's byte order mark.
var bom = []byte("\xef\xbb\xbf")

// startsLine reports whether a line may begin at an offset.
func startsLine(content []byte, at int) bool {
	return startsText(content, at) || content[at-1] == '\n'
}

// startsText reports whether an offset is at the start of content, or directly after its byte order mark.
func startsText(content []byte, at int) bool {
	return at == 0 || (at == len(bom) && bytes.HasPrefix(content, bom))
}

// lineBefore returns a hash of the line that ends at an offset; "-" for none.
func lineBefore(content []byte, at int) string {
	if at == 0 {
		return "-"
	}
	line := bytes.TrimSuffix(content[lastLine(content[:at]):at], []byte("\n"))
	sum := sha256.Sum256(bytes.TrimSuffix(line, []byte("\r")))
	return hex.EncodeToString(sum[:hashedLine/2])
}

// ending returns the line ending around an offset: that of the line before, else of the line after, else a
// newline.
func ending(content []byte, at int) string {
	if i := bytes.LastIndexByte(content[:at], '\n'); i >= 0 {
		if i > 0 && content[i-1] == '\r' {
			return "\r\n"
		}
		return "\n"
	}
	if i := bytes.IndexByte(content[at:], '\n'); i > 0 && content[at+i-1] == '\r' {
		return "\r\n"
	}
	return "\n"
}

// isUTF16 reports whether content looks like UTF-16: it starts with a byte order mark, or with alternating NUL bytes.
func isUTF16(content []byte) bool {
	if bytes.HasPrefix(content, []byte("\xff\xfe")) || bytes.HasPrefix(content, []byte("\xfe\xff")) {
		return true
	}
	head := content[:min(len(content), 512)&^1]
	if len(head) < 8 || (head[0] != 0 && head[1] != 0) {
		return false
	}
	even, odd := 0, 0
	for i := 0; i < len(head); i += 2 {
		if head[i] == 0 && head[i+1] != 0 {
			even++
		}
		if head[i+1] == 0 && head[i] != 0 {
			odd++
		}
	}
	return even == len(head)/2 || odd == len(head)/2
}
