package scrolls

import (
	"bytes"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/hashicorp/hcl/v2"
	"github.com/zclconf/go-cty/cty"

	"golem/internal/pattern"
)

// Diagnostics is an error that holds all problems of a scroll, with their positions. Write prints them with source
// snippets.
type Diagnostics struct {
	All   hcl.Diagnostics
	Files map[string]*hcl.File
}

// Error returns one line for each diagnostic.
func (d *Diagnostics) Error() string {
	lines := make([]string, 0, len(d.All))
	for _, one := range d.All {
		redacted := *one
		redacted.Detail = d.redactedDetail(one)
		lines = append(lines, strings.TrimPrefix(redacted.Error(), "<nil>: ")) // hcl prints "<nil>" for a missing position
	}
	return strings.Join(lines, "\n")
}

// maxDiagnostics limits the diagnostics that Write prints, since one wrong variable can cause thousands.
const maxDiagnostics = 100

// cureLines matches the indented lines of HCL in a detail. A break would make them invalid.
var cureLines = pattern.Of(`:(\n  .*)+`)

// unbrokenSpace stands for a space while a detail is wrapped. No printable text has it.
const unbrokenSpace = "\x00"

// Write prints the diagnostics with file, line and snippet, wrapped at width columns. Terminal control characters are
// replaced by "?".
func (d *Diagnostics) Write(w io.Writer, width uint, color bool) error {
	for _, one := range d.All[:min(len(d.All), maxDiagnostics)] {
		shown := *one
		shown.Summary = string(printable([]byte(one.Summary)))
		shown.Detail = string(printable([]byte(d.redactedDetail(one))))
		if one.Expression != nil && one.EvalContext != nil && usesLongString(one.Expression, one.EvalContext) {
			shown.Expression, shown.EvalContext = nil, nil
		}
		files := map[string]*hcl.File{}
		if one.Subject != nil {
			file := &hcl.File{Bytes: []byte{}}
			if _, isHidden := one.Extra.(noSnippet); !isHidden {
				file = excerpt(d.Files[one.Subject.Filename], &shown)
			}
			shown.Subject, shown.Context = printableRange(shown.Subject), printableRange(shown.Context)
			files[shown.Subject.Filename] = file
		}
		var text strings.Builder
		shown.Detail = cureLines().ReplaceAllStringFunc(shown.Detail, func(cures string) string { return strings.ReplaceAll(cures, " ", unbrokenSpace) })
		if err := hcl.NewDiagnosticTextWriter(&text, files, width, color).WriteDiagnostic(&shown); err != nil {
			return err
		}
		if _, err := io.WriteString(w, strings.ReplaceAll(text.String(), unbrokenSpace, " ")); err != nil {
			return err
		}
	}
	if more := len(d.All) - maxDiagnostics; more > 0 {
		are := "mistakes are"
		if more == 1 {
			are = "mistake is"
		}
		if _, err := fmt.Fprintf(w, "%d more %s not shown.\n\n", more, are); err != nil {
			return err
		}
	}
	return nil
}

// excerpt returns a file with only the lines that d refers to, at their original line numbers, and adjusts d's offsets
// to match. hcl's writer would otherwise scan the whole file for each diagnostic.
func excerpt(file *hcl.File, d *hcl.Diagnostic) *hcl.File {
	if file == nil {
		return nil
	}
	whole := *d.Subject
	if d.Context != nil && d.Context.Filename == whole.Filename {
		whole = hcl.RangeOver(whole, *d.Context)
	} else {
		d.Context = nil
	}
	src := file.Bytes
	startsOutside := whole.Start.Byte < 0 || whole.Start.Byte > len(src)
	if startsOutside || whole.End.Byte < whole.Start.Byte || whole.Start.Line < 1 {
		return &hcl.File{Bytes: printable(src), Nav: file.Nav}
	}
	start := bytes.LastIndexByte(src[:whole.Start.Byte], '\n') + 1
	end := len(src)
	if last := min(whole.End.Byte, end); bytes.IndexByte(src[last:], '\n') >= 0 {
		end = last + bytes.IndexByte(src[last:], '\n') + 1
	}
	lines := bytes.Repeat([]byte("\n"), whole.Start.Line-1)
	first, last := start, end
	if start, end = clipSnippet(src, start, end, whole.Start.Byte); start > first {
		lines = append(lines, "… "...)
	}
	by := len(lines) - start
	d.Subject, d.Context = shiftRange(d.Subject, by, start, end), shiftRange(d.Context, by, start, end)
	text := append(lines, printable(src[start:end])...)
	var nav any = excerptNavigator{file.Nav, by}
	for _, secret := range hiddenRanges(file, d, start, end) {
		text = secret.hide(text, by, d)
		if _, ok := d.Extra.(badSyntax); ok {
			nav = nil // the parser may have taken a secret for a block label
		}
	}
	if end < last {
		text = append(bytes.TrimRight(text, "\r\n"), " …\n"...)
	}
	return &hcl.File{Bytes: text, Nav: nav}
}

const (
	maxSnippetLines = 10
	maxSnippetBytes = 800
	maxShownValue   = 200 // longest string value that a diagnostic prints, in bytes
)

// clipSnippet shortens src[start:end] to the snippet limits, around the offset from, and returns the new bounds.
func clipSnippet(src []byte, start, end, from int) (int, int) {
	if from-start > maxSnippetBytes/2 {
		start = from - maxSnippetBytes/8
	}
	end = min(end, start+maxSnippetBytes)
	for start < from && !utf8.RuneStart(src[start]) {
		start++
	}
	for end > start && end < len(src) && !utf8.RuneStart(src[end]) {
		end--
	}
	at := start
	for range maxSnippetLines {
		next := bytes.IndexByte(src[at:end], '\n')
		if next < 0 {
			return start, end
		}
		at += next + 1
	}
	return start, at
}

// usesLongString reports whether expr refers to a long string, which hcl's writer would print in full.
func usesLongString(expr hcl.Expression, ctx *hcl.EvalContext) bool {
	return slices.ContainsFunc(expr.Variables(), func(traversal hcl.Traversal) bool {
		value, diags := traversal.TraverseAbs(ctx)
		value, _ = value.Unmark()
		isString := value.Type() == cty.String && value.IsKnown() && !value.IsNull()
		return !diags.HasErrors() && isString && len(value.AsString()) > maxShownValue
	})
}

// shiftRange clamps a range to the offsets start and end, and then adds by to both of its offsets.
func shiftRange(at *hcl.Range, by, start, end int) *hcl.Range {
	if at == nil {
		return nil
	}
	out := *at
	out.Start.Byte = min(max(out.Start.Byte, start), end) + by
	out.End.Byte = min(max(out.End.Byte, start), end) + by
	return &out
}

// excerptNavigator maps an offset in an excerpt to the enclosing block in the original file.
type excerptNavigator struct {
	original any
	shift    int
}

// ContextString describes the block at offset for hcl's diagnostic writer.
func (n excerptNavigator) ContextString(offset int) string {
	if of, ok := n.original.(interface{ ContextString(int) string }); ok {
		return string(printable([]byte(of.ContextString(offset - n.shift))))
	}
	return ""
}

// printableRange returns a copy of a range without control characters in its file name.
func printableRange(at *hcl.Range) *hcl.Range {
	if at == nil {
		return nil
	}
	shown := *at
	shown.Filename = string(printable([]byte(at.Filename)))
	return &shown
}

// printable replaces each byte of invalid UTF-8 and of control characters, except tabs and line endings, with "?".
// Offsets do not change.
func printable(src []byte) []byte {
	unsafe := func(r rune) bool { return IsControl(r) && r != '\n' && r != '\t' }
	lines := strings.Split(string(src), "\r\n")
	for i, line := range lines {
		lines[i] = Escape(line, unsafe, func(raw string) string { return strings.Repeat("?", len(raw)) })
	}
	return []byte(strings.Join(lines, "\r\n"))
}

// A PlacedProblem is a Problem with its position in the scroll's source.
type PlacedProblem struct {
	Problem
	At   Place  `json:"At"`
	Also *Place `json:"Also"` // the second position, if two declarations conflict
	// NoSnippet hides the source line, which may have a secret.
	NoSnippet bool `json:"NoSnippet"`
}

// noSnippet is the Extra of a diagnostic whose source line must not be printed.
type noSnippet struct{}

// Diagnose converts problems found after the load into Diagnostics with source snippets.
func (s *Scroll) Diagnose(problems ...PlacedProblem) *Diagnostics {
	d := &Diagnostics{Files: s.parsedFiles()}
	for _, p := range problems {
		d.All = append(d.All, p.diagnostics()...)
	}
	return d
}

// Warn is like Diagnose, but returns warnings.
func (s *Scroll) Warn(problems ...PlacedProblem) *Diagnostics {
	d := &Diagnostics{All: asWarnings(problems)}
	if slices.ContainsFunc(problems, func(p PlacedProblem) bool { return !p.NoSnippet }) {
		d.Files = s.parsedFiles()
	}
	return d
}

func asWarnings(problems []PlacedProblem) (all hcl.Diagnostics) {
	for _, p := range problems {
		all = append(all, p.diagnostics()...)
	}
	for _, one := range all {
		one.Severity = hcl.DiagWarning
	}
	return all
}

// diagnostics converts the problem to a diagnostic. A conflict gets a second one, so that both snippets are printed.
func (p PlacedProblem) diagnostics() hcl.Diagnostics {
	at := p.At
	one := &hcl.Diagnostic{Severity: hcl.DiagError, Summary: p.Summary, Detail: p.Detail, Subject: &at}
	if at.Filename == "" { // a glyph from the journal has no source file
		one.Subject = nil
		return hcl.Diagnostics{one}
	}
	if p.NoSnippet {
		one.Extra = noSnippet{}
	}
	if p.Also == nil {
		return hcl.Diagnostics{one}
	}
	also := *p.Also
	one.Detail = fmt.Sprintf("%s The other is at %s:%d.", p.Detail, also.Filename, also.Start.Line)
	other := &hcl.Diagnostic{
		Severity: hcl.DiagError, Summary: p.Summary + ": the other place",
		Detail: fmt.Sprintf("This is the one that %s:%d clashes with.", at.Filename, at.Start.Line), Subject: &also,
	}
	return hcl.Diagnostics{one, other}
}

// A Told is the JSON form of a diagnostic.
type Told struct {
	Severity string     `json:"severity"` // error or warning
	Summary  string     `json:"summary"`
	Detail   string     `json:"detail"`
	Range    *ToldRange `json:"range"` // nil if there is no source position
}

// A ToldRange is the source range of a diagnostic. Lines and columns count from 1, bytes from 0.
type ToldRange struct {
	File  string  `json:"file"`
	Start ToldPos `json:"start"`
	End   ToldPos `json:"end"`
}

// A ToldPos is one end of a range.
type ToldPos struct {
	Line   int `json:"line"`
	Column int `json:"column"`
	Byte   int `json:"byte"`
}

// Told returns the diagnostics in their JSON form. The result is never nil.
func (d *Diagnostics) Told() []Told {
	all := []Told{}
	if d == nil {
		return all
	}
	for _, one := range d.All {
		t := Told{Severity: "error", Summary: one.Summary, Detail: d.redactedDetail(one)}
		if one.Severity == hcl.DiagWarning {
			t.Severity = "warning"
		}
		if at := one.Subject; at != nil {
			t.Range = &ToldRange{
				File: at.Filename, Start: ToldPos{at.Start.Line, at.Start.Column, at.Start.Byte}, End: ToldPos{at.End.Line, at.End.Column, at.End.Byte},
			}
		}
		all = append(all, t)
	}
	return all
}

// Sentence formats an error as a sentence, for use as a diagnostic's detail.
func Sentence(err error) string {
	return upperFirst(err.Error()) + "."
}

// upperFirst capitalizes s, unless its first word looks like a path, an address or an identifier.
func upperFirst(s string) string {
	word, _, _ := strings.Cut(s, " ")
	startsLowerCase := s != "" && s[0] >= 'a' && s[0] <= 'z'
	if !startsLowerCase || strings.ContainsAny(strings.TrimSuffix(word, ":"), ".:@_/\\") {
		return s
	}
	return string(s[0]-'a'+'A') + s[1:]
}

// dropRepeatedErrors drops each error whose position already has a diagnostic, since it usually follows from the first.
func dropRepeatedErrors(diags hcl.Diagnostics) hcl.Diagnostics {
	var kept hcl.Diagnostics
	blamed := map[string]bool{}
	for _, d := range diags {
		if d.Subject != nil {
			place := d.Subject.String()
			if blamed[place] && d.Severity == hcl.DiagError {
				continue
			}
			blamed[place] = true
		}
		kept = append(kept, d)
	}
	return kept
}
