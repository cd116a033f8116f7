package edit

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/zclconf/go-cty/cty"

	"golem/reconcilers/kinds/file/formats"
	"golem/reconcilers/port"
	"golem/scrolls"
)

var EntryKind = port.Kind{
	Sort: port.PathSort, Traced: true,
	Kind: scrolls.Kind{
		Name: "entry", Version: 1, SharedByScrolls: true,
		Doc: "One key, or one member of a list, in a structured file that is also edited by others: JSON (with or without " +
			"comments), YAML, TOML, INI, env files, and keyword files like `sshd_config`. golem changes only the bytes of that " +
			"key. Comments, order, indentation and the spelling of everything else stay, and new text looks like its neighbours. " +
			"golem creates missing parents.\n\n" +
			"If the path is a link, golem edits the real file. A missing or empty file starts as an empty document of the format. " +
			"golem refuses what it cannot edit safely, like text that does not parse or a name that appears twice, and names the " +
			"place. When you remove the glyph from the scroll, the key gets back exactly the bytes that it had, or is removed " +
			"with the parents that golem created, if they are empty. golem leaves an INI line that somebody has changed, if its " +
			"indentation may now make it a part of the value above.",
		Attrs: []scrolls.Attr{
			pathAttr,
			{
				Name: "format", Type: cty.String, Default: "by the file's name",
				Doc: "The format: `json` (also JSONC), `yaml`, `toml`, `ini`, `env` or `keyword`.",
			},
			{
				Name: "dialect", Type: cty.String, Default: "by the file's name and place, else by its text",
				Doc: "The program that reads the file, if programs read one format in different ways: see [Dialects](#dialects).",
			},
			{
				Name: "key", Type: cty.DynamicPseudoType, Required: true, TypeText: "string, or list of steps",
				Doc: "The key: a string with dots, or a list of steps. A step is a name or, in a list, a number from 0; one past the " +
					"last adds a new member (in TOML, to a list of tables). A step like `{ job_name = \"node\" }` chooses the one item " +
					"of a list that has these fields. In INI the first step is the section. If several sections have that name, a " +
					"second step selects one: by a key in it, `[\"Peer\", { PublicKey = \"…\" }, \"AllowedIPs\"]`, or by its place, from 0.",
			},
			{
				Name: "value", Type: cty.DynamicPseudoType, Exposed: scrolls.InContent, Null: true, TypeText: "any",
				Doc: "The value of the key. `null` is a value too; in an INI or keyword file it means a name that stands alone, like `rtcsync`.",
			},
			{
				Name: "member", Type: cty.DynamicPseudoType, Null: true, TypeText: "any",
				Doc: "A value that the list at the key must contain. It is added at the end if the list does not have it. With " +
					"`absent = true`, only this member is removed.",
			},
			{
				Name: "word", Type: cty.String,
				Doc: "One word that the text at the key must contain, like a kernel parameter. The other words stay. With `absent = " +
					"true`, only this word is removed.",
			},
			{
				Name: "prefix", Type: cty.String,
				Doc: "The beginning of `word`, like `-Xmx`. The word replaces each word that begins so. With `absent = true`, they are removed.",
			},
			{
				Name: "separator", Type: cty.String, Exposed: scrolls.InContent, Default: "the program's, else as in the text",
				Doc: "What separates the words of that text, like `,`.",
			},
			{Name: "before", Type: cty.DynamicPseudoType, TypeText: "any", Doc: "The member before which a new `member` is added."},
			{Name: "after", Type: cty.DynamicPseudoType, TypeText: "any", Doc: "The member after which a new `member` is added."},
			{Name: "absent", Type: cty.Bool, Default: "`false`", Doc: "Removes the key, or its `member` or `word`. A `value` is then ignored."},
			ValidateAttr,
			{Name: "document", Type: cty.Number, Default: "`0`", Doc: "Which document of a YAML stream, counted from 0."},
		},
		Identity: entryIdentity, Shape: entryKey, Normalize: dropValueIfAbsent, Check: checkEntry, Canonical: canonicalEntry,
		Surface: func(a scrolls.Attrs) (string, bool) { return pathOf(a), false },
	},
	Shape: "entry:PATH:KEY`, of a member `entry:PATH:KEY:[MEMBER]",
	Edit:  &port.Edit{Put: putEntry, Peel: peelEntry, Holds: entryHolds, Tell: describe, OnlyRemoves: OnlyRemoves},
}

// EntrySetting converts an entry's arguments to the input of package entry.
func EntrySetting(a scrolls.Attrs) formats.Wish {
	args := entryArgumentsOf(a)
	w := formats.Wish{
		Value: args.value, Before: args.before, After: args.after, Document: args.document, Dialect: dialectOf(args, FormatOf(a)),
		Word: args.word, Separator: args.separator, Spelled: args.recordedValue, Absent: args.absent, Prefix: args.prefix,
		File: args.path, HasFormat: port.Str(a, "format") != "", HasDialect: args.hasDialect, Legacy: args.isLegacy,
		IsNewFile: a[inNewFile] == true,
	}
	_, w.Dotted = a["key"].(string)
	w.Steps, _ = entrySteps(a) // checked when loaded
	if args.hasMember {
		w.Value, w.Member = args.member, true
	}
	return w
}

// putEntry implements port.Edit.Put: it writes the entry into content.
func putEntry(g *scrolls.Glyph, content []byte, hint int) (port.PutResult, error) {
	format, ok := editorOf(g.Attrs)
	if !ok {
		return port.PutResult{}, fmt.Errorf("this golem does not know the format %q", FormatOf(g.Attrs))
	}
	wish := EntrySetting(g.Attrs)
	if hint >= 0 && hint <= len(content) {
		spot := len(content) - hint
		wish.Spot = &spot
	}
	out, receipt, err := format.Apply(content, wish)
	if err != nil && wish.Spot != nil { // the previous position is no longer valid
		wish.Spot = nil
		out, receipt, err = format.Apply(content, wish)
	}
	if err != nil {
		if place, ok := errors.AsType[*formats.PlaceError](err); ok {
			attr := "key"
			if place.Value {
				attr = "value"
				if wish.Member {
					attr = "member"
				} else if wish.Word != "" {
					attr = "word"
				}
			}
			err = &port.AttrError{Attr: attr, Summary: "Entry cannot be edited", Err: err}
		}
		return port.PutResult{}, err
	}
	return port.PutResult{Content: out, Inverse: receipt, Changed: formats.Changed(receipt)}, nil
}

// peelEntry implements port.Edit.Peel: it undoes the entry in content.
func peelEntry(g *scrolls.Glyph, inverse json.RawMessage, content []byte) port.PeelResult {
	format, ok := editorOf(g.Attrs)
	if !ok || !formats.Changed(inverse) {
		return port.PeelResult{Content: content, Tail: -1}
	}
	if formats.IsLegacy(inverse) {
		g = entryAsPut(g, inverse)
	}
	out := format.Peel(content, EntrySetting(g.Attrs), inverse)
	if bytes.Equal(out, content) {
		kept := port.PeelResult{Content: content, Tail: -1}
		if _, _, err := format.Apply(content, EntrySetting(g.Attrs)); err != nil { // the entry may be there, but cannot be edited
			kept.Why = err.Error()
			kept.Lost = replacedBy(inverse)
		}
		return kept
	}
	off := port.PeelResult{Content: out, Tail: len(out) - spotOf(content, out, FormatOf(g.Attrs))}
	gone := linesGone(content, out)
	// Back up the removed lines if somebody changed golem's value, or added a comment to it.
	if !entryHolds(g, content) || (bytes.ContainsAny(gone, "#;/") && !removedOnlyEntry(format, EntrySetting(g.Attrs), content, out)) {
		off.Lost = gone
	}
	return off
}

// replacedBy reads an entry's undo data, and returns the old text that the entry overwrote.
func replacedBy(inverse json.RawMessage) []byte {
	var receipt struct {
		Old []byte `json:"old"`
		Ops []struct {
			Old []byte `json:"old"`
		} `json:"ops"`
	}
	if json.Unmarshal(inverse, &receipt) != nil {
		return nil
	}
	old := receipt.Old
	for _, op := range receipt.Ops {
		old = append(old, op.Old...)
	}
	if len(old) > 0 && !bytes.HasSuffix(old, []byte("\n")) {
		old = append(old, '\n')
	}
	return old
}

// removedOnlyEntry reports whether undoing an entry removed only golem's own text. The last two arguments are the file's
// content before and after the undo.
func removedOnlyEntry(format formats.Editor, w formats.Wish, content, out []byte) bool {
	again, _, err := format.Apply(out, w)
	if err != nil {
		return false
	}
	left := map[string]int{}
	for line := range bytes.Lines(again) {
		left[string(bytes.TrimSpace(line))]++
	}
	for line := range bytes.Lines(content) {
		line = bytes.TrimSpace(line)
		if left[string(line)]--; left[string(line)] < 0 && len(line) > 0 {
			return false
		}
	}
	return true
}

// spotOf compares a file's content before and after some text was removed. It returns the offset, in the new content, of
// the first line or JSON member after the gap.
func spotOf(content, out []byte, format string) int {
	at, tail, first := ChangedPart(content, out)
	if format == "json" {
		if first < 0 {
			at = len(out) - tail // the preceding comma was removed too
		}
		for p := max(first, 0); first >= 0 && p < at; p++ { // repeated bytes make the gap's offset ambiguous; prefer one between members
			if betweenMembers(out, p) {
				at = p
			}
		}
		for at < len(out) && bytes.IndexByte([]byte(" \t\r\n,"), out[at]) >= 0 {
			at++
		}
		return at
	}
	if first >= 0 {
		at = first
	}
	for at < len(out) && !startsLine(out, at) {
		at++
	}
	return at
}

// betweenMembers reports whether an offset is between two JSON members, rather than inside a member.
func betweenMembers(text []byte, at int) bool {
	if at == len(text) || bytes.IndexByte([]byte(" \t\r\n,"), text[at]) >= 0 {
		return true
	}
	return text[at] == '"' && at > 0 && bytes.IndexByte([]byte(" \t\r\n,[{"), text[at-1]) >= 0
}

// linesGone returns the lines of the first text that are changed or missing in the second.
func linesGone(content, out []byte) []byte {
	head, tail := port.CommonEnds(content, out)
	from, to := bytes.LastIndexByte(content[:head], '\n')+1, len(content)-tail
	return content[from:rowAround(content, to, to).end]
}

// summarizeEntry describes an applied entry and its undo for the plan, like "replaces the value".
func summarizeEntry(g *scrolls.Glyph, inverse json.RawMessage) Summary {
	var receipt struct {
		Did string `json:"Did"`
	}
	_ = json.Unmarshal(inverse, &receipt) // on an error, the generic summary below is used
	args := entryArgumentsOf(g.Attrs)
	switch isWord := args.word != ""; {
	case isWord && args.absent:
		return Summary{Did: "removes the word", Back: "the word that golem removed comes back"}
	case args.hasPrefix && receipt.Did == "set":
		return Summary{Did: "sets the word", Back: "a word that golem replaced comes back"}
	case args.hasMember && args.absent:
		return Summary{Did: "removes the member", Back: "the member that golem removed comes back"}
	case isWord && receipt.Did == "set":
		return Summary{Did: "adds the word", Back: "removes only this word"}
	case args.absent:
		return Summary{Did: "removes the key", Back: "the key that golem removed comes back"}
	case receipt.Did == "set":
		return Summary{Did: "replaces the value", Back: "the original value comes back, byte for byte"}
	case receipt.Did == "add" || receipt.Did == "made":
		return added("entry")
	}
	return Summary{Did: "set", Back: "the original comes back"}
}

// entryHolds implements port.Edit.Holds: it reports whether content already satisfies the entry.
func entryHolds(g *scrolls.Glyph, content []byte) bool {
	format, ok := editorOf(g.Attrs)
	return ok && format.Holds(content, EntrySetting(g.Attrs))
}
