package edit

import (
	"github.com/zclconf/go-cty/cty"

	"golem/reconcilers/port"
	"golem/scrolls"
)

// In the structs of this file, an unset argument has its zero value. A hasX field distinguishes unset from empty.

// pathAttr is the argument "path" of a line, region or entry.
var pathAttr = scrolls.Attr{
	Name: "path", Type: cty.String, FromLabel: true, Default: "the label, if that is an absolute path",
	Doc: "The absolute path of the file, without `..` or double slashes. Several blocks may have it as their label.",
}

// pathOf returns the path of a line, region or entry, for callers that need no other argument.
func pathOf(a scrolls.Attrs) string { return port.Str(a, "path") }

// A placement holds the regular expressions that position a new line or region.
type placement struct {
	before, after       string
	hasBefore, hasAfter bool
}

func placementOf(a scrolls.Attrs) (p placement) {
	p.before, p.hasBefore = a["before"].(string)
	p.after, p.hasAfter = a["after"].(string)
	return p
}

type lineArguments struct {
	placement
	path, line, match, onMany, ensure       string
	hasLine, hasMatch, hasOnMany, hasEnsure bool
	absent                                  bool
}

// lineArgumentsOf reads the arguments of a line glyph. For speed, it visits only those that are set: a file may have
// thousands of line glyphs with two arguments each.
func lineArgumentsOf(a scrolls.Attrs) (args lineArguments) {
	for name, value := range a {
		switch name {
		case "path":
			args.path, _ = value.(string)
		case "line":
			args.line, args.hasLine = value.(string)
		case "match":
			args.match, args.hasMatch = value.(string)
		case "on_many":
			args.onMany, args.hasOnMany = value.(string)
		case "before":
			args.before, args.hasBefore = value.(string)
		case "after":
			args.after, args.hasAfter = value.(string)
		case "ensure":
			args.ensure, args.hasEnsure = value.(string)
		}
	}
	args.absent = args.ensure == "absent"
	return args
}

// LineOf returns the "line" and "match" arguments of a line glyph.
func LineOf(a scrolls.Attrs) (line, match string) {
	args := lineArgumentsOf(a)
	return args.line, args.match
}

type regionArguments struct {
	placement
	path, name, content, indent              string
	comment, markerBegin, markerEnd          string
	hasComment, hasMarkerBegin, hasMarkerEnd bool
	// recordedComment is the comment syntax, like "#", with which golem wrote the markers earlier, or "".
	recordedComment string
}

func regionArgumentsOf(a scrolls.Attrs) regionArguments {
	args := regionArguments{
		placement: placementOf(a), path: pathOf(a), name: port.Str(a, "name"), content: port.Str(a, "content"),
		indent: port.Str(a, "indent"), recordedComment: port.Str(a, commentThen),
	}
	args.comment, args.hasComment = a["comment"].(string)
	args.markerBegin, args.hasMarkerBegin = a["marker_begin"].(string)
	args.markerEnd, args.hasMarkerEnd = a["marker_end"].(string)
	return args
}

// entryArguments holds the arguments of an entry glyph, except "key" and "format". entrySteps and FormatOf read those.
type entryArguments struct {
	path, dialect, word, separator, prefix string
	// value and member may be declared as null.
	value, member, before, after any
	// document selects one document of a multi-document YAML file. It is negative if the argument is not a valid index.
	document int
	absent   bool
	// recordedValue is the exact text, including any quotes, that golem wrote for the value earlier, or "".
	recordedValue string
	// isLegacy is true if golem 1 has applied the entry as it is.
	isLegacy bool

	hasDialect, hasWord, hasSeparator, hasPrefix, hasMember, hasBefore, hasAfter bool
}

func entryArgumentsOf(a scrolls.Attrs) entryArguments {
	args := entryArguments{
		path: pathOf(a), value: a["value"], document: port.Int(a, "document", 0), absent: a["absent"] == true,
		recordedValue: port.Str(a, spelledThen), isLegacy: a[appliedByGolem1] == true,
	}
	args.dialect, args.hasDialect = a["dialect"].(string)
	args.word, args.hasWord = a["word"].(string)
	args.separator, args.hasSeparator = a["separator"].(string)
	args.prefix, args.hasPrefix = a["prefix"].(string)
	if args.hasPrefix && args.absent && !args.hasWord {
		args.word, args.hasWord = args.prefix, true
	}
	args.member, args.hasMember = a["member"]
	args.before, args.hasBefore = a["before"]
	args.after, args.hasAfter = a["after"]
	return args
}

// FstabArguments holds the arguments of an fstab glyph, without defaults.
type FstabArguments struct{ Target, Source, Type, Options string }

// FstabArgumentsOf reads the arguments of an fstab glyph.
func FstabArgumentsOf(a scrolls.Attrs) FstabArguments {
	return FstabArguments{
		Target: port.Str(a, "target"), Source: port.Str(a, "source"), Type: port.Str(a, "type"), Options: port.Str(a, "options"),
	}
}

// IsSwap reports whether the line declares swap space.
func (args FstabArguments) IsSwap() bool { return args.Type == "swap" }
