package file

import (
	"slices"

	"golem/reconcilers/port"
	"golem/scrolls"
)

// arguments holds the arguments of a file, directory or link, which share most of them. An unset argument has its zero value.
type arguments struct {
	path, target, owner, group           string
	content, contentBase64, sha256, diff string

	absent, follow, purge, recursive, sensitive bool
	// sourceIsURL is false for a local file, which the loader has replaced with its hash and size.
	sourceIsURL bool

	hasTarget, hasMode, hasOwner, hasGroup                bool
	hasBase64, hasSource, hasSHA256, hasDiff, hasValidate bool
}

// argumentsOf reads the arguments of a file, directory or link. It visits only those that are set, and does not allocate,
// because a scroll may have 100,000 files.
func argumentsOf(a scrolls.Attrs) (args arguments) {
	for name, value := range a {
		text, isText := value.(string)
		switch name {
		case "path":
			args.path = text
		case "target":
			args.target, args.hasTarget = text, value != nil
		case "mode":
			args.hasMode = value != nil
		case "owner":
			args.owner, args.hasOwner = text, value != nil
		case "group":
			args.group, args.hasGroup = text, value != nil
		case "content":
			args.content = text
		case "content_base64":
			args.contentBase64, args.hasBase64 = text, isText
		case "source":
			args.sourceIsURL, args.hasSource = isText, value != nil
		case "sha256":
			args.sha256, args.hasSHA256 = text, isText
		case "diff":
			args.diff, args.hasDiff = text, isText
		case "validate":
			args.hasValidate = value != nil
		case "ensure":
			args.absent = text == "absent"
		case "follow":
			args.follow = value == true
		case "purge":
			args.purge = value == true
		case "recursive":
			args.recursive = value == true
		case "sensitive":
			args.sensitive = value == true
		}
	}
	return args
}

// setsMetadata reports whether a mode, owner or group is declared.
func (args arguments) setsMetadata() bool { return args.hasMode || args.hasOwner || args.hasGroup }

// A plan calls the functions below for every glyph, some of them many times. So they look up only the arguments that they need.

func pathOf(a scrolls.Attrs) string { return port.Str(a, "path") }

// hasContent reports whether a file's content is declared, by any of contentAttrs.
func hasContent(a scrolls.Attrs) bool {
	return slices.ContainsFunc(contentAttrs, func(name string) bool { return a[name] != nil })
}

// isInitial reports whether a file has overwrite = false, so that its content never replaces an existing file.
func isInitial(a scrolls.Attrs) bool { return a["overwrite"] == false }

// isRemote reports whether a file's source is a URL.
func isRemote(g *scrolls.Glyph) bool {
	_, remote := g.Attrs["source"].(string)
	return remote
}

func hasMode(g *scrolls.Glyph) bool { return g.Attrs["mode"] != nil }

func hasBriefDiff(g *scrolls.Glyph) bool { return g.Attrs["diff"] == "brief" || isAlwaysNamed(g) }

func isAlwaysNamed(g *scrolls.Glyph) bool { return g.Attrs["diff"] == "named" }
