package file

import (
	"encoding/base64"
	"encoding/json"
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"golem/reconcilers/host"
	"golem/reconcilers/kinds/file/edit"
	"golem/reconcilers/kit/place"
	"golem/reconcilers/port"
	"golem/scrolls"
)

var FileKind = port.Kind{
	HarmsInText: harmsInText,
	Sort:        port.PathSort, Traced: true, Kind: fileWords, Form: formOfFile, Renders: renderFile,
	Base:   &port.Base{Type: host.File, Make: makeFileNode},
	Hidden: contentAttrs,
}

var fileWords = scrolls.Kind{
	Name: "file", Version: 1, SharedByScrolls: true, LabelAttr: "path", ReadsIfAbsent: []string{"path", "sensitive", "diff"},
	Doc: "A regular file with this content. golem first keeps the original with everything that belongs to it: content, type, " +
		"mode, owner, group, extended attributes, ACLs, flags, modification time, or a link's target.\n\n" +
		"A link at the path is replaced, unless `follow` is set. Without content, golem sets only the `mode`, `owner` or " +
		"`group` of a file that is there, and restores only that. With `overwrite = false`, it writes the content only if there " +
		"is no file. With `ensure = \"absent\"`, it removes a file or link. When " +
		"you remove the glyph from the scroll, the original comes back, or the file is deleted if there was none. Parent " +
		"directories that golem created are removed when they are empty.",
	Attrs: []scrolls.Attr{
		place.PathAttr,
		{Name: "content", Type: cty.String, Exposed: scrolls.InContent, Doc: "The content, as text."},
		{Name: "content_base64", Type: cty.String, Exposed: scrolls.InContent, Doc: "The content in base64, for data that is not UTF-8 text."},
		{
			Name: "source", Type: cty.String, Exposed: scrolls.InContent, File: true, URL: true, TypeText: "file name or URL",
			Doc: "A file with the content: a local one, relative to the scroll's directory, or an https or http URL. A URL also needs `sha256`.",
		},
		{Name: "sha256", Type: cty.String, Default: "none; required with a URL", Doc: "The SHA-256 of the source, in hex."},
		place.WithDefault(place.ModeAttr, "unchanged; `0644` for a new file, or `0600` [with a secret](../reference/secret-rules.md#the-mode-of-a-file-with-a-secret)"),
		place.WithDefault(place.OwnerAttr, "unchanged; golem's own user for a new file"),
		place.WithDefault(place.GroupAttr, "unchanged; for a new file golem's own group, or that of a setgid directory"),
		{
			Name: "remove_early", Type: cty.Bool, Default: "`true`",
			Doc: "With `false`, a file that gets a new `path` stays at the old one until its own leaf runs. Otherwise it goes before a leaf above removes anything.",
		},
		{
			Name: "overwrite", Type: cty.Bool, Default: "`true`",
			Doc: "With `false`, golem writes the content only if there is no file, and later edits are no drift. The undo leaves a file that was edited.",
		},
		{Name: "follow", Type: cty.Bool, Default: "`false`", Doc: "If the path is a link, write to the file that it leads to."},
		{Name: "sensitive", Type: cty.Bool, Default: "`false`", Doc: "Never show the content, its size or its hash."},
		{
			Name: "diff", Type: cty.String, Default: "`\"full\"`",
			Doc: "With `\"brief\"`, a plan that creates or deletes the file shows one line, and the content only with `--verbose`. " +
				"A module's new file is only counted, unless you write `\"named\"`, which suits its main file. Changes are shown in full.",
		},
		edit.ValidateAttr,
		ensureAttr,
	},
	Identity: func(a scrolls.Attrs) []string { return []string{pathOf(a)} },
	Check:    checkFile, Canonical: canonicalFile,
	Surface: func(a scrolls.Attrs) (string, bool) { return pathOf(a), true },
}

// contentAttrs are the arguments that can supply a file's content.
var contentAttrs = []string{"content", "content_base64", "source"}

// checkFile validates the arguments of a file, without accessing the host.
func checkFile(a scrolls.Attrs) []scrolls.Problem {
	args := argumentsOf(a)
	problems := port.Problems(append(host.CheckPath("path", args.path), checkEnsure(a, args)...))
	if args.absent {
		return problems
	}
	problems = append(append(append(problems, place.CheckMode(a)...), edit.CheckValidate(a)...), checkURL(a, args)...)
	var given []string
	for _, name := range contentAttrs {
		if _, ok := a[name]; ok {
			given = append(given, name)
		}
	}
	switch {
	case len(given) == 0 && !args.setsMetadata():
		problems = append(problems, scrolls.Problem{
			Summary: "File without content",
			Detail: `Write content = "…" (an empty string for an empty file), source = "FILE", or content_base64 = "…"; or a mode, owner or ` +
				`group, to change only that; or ensure = "absent".`,
		})
	case len(given) == 0 && args.hasValidate:
		problems.Add("validate", "Argument has no effect", "It checks new content, and this file has none. Remove it, or write the content.")
	case len(given) == 0 && isInitial(a):
		problems.Add("overwrite", "Argument has no effect",
			"It is about the content, and this file has none. Remove it, or write the content.")
	case len(given) > 1:
		problems.Addf(given[1], "Content given twice", "Both %s and %s say what is in the file. Keep one.", given[0], given[1])
	}
	if args.hasDiff && !slices.Contains([]string{"full", "brief", "named"}, args.diff) {
		problems.Addf("diff", "Invalid value", `%q is not valid. Write "full", "brief" or "named".`, args.diff)
	}
	if args.hasBase64 {
		if _, err := base64.StdEncoding.DecodeString(args.contentBase64); err != nil {
			problems.Add("content_base64", "Content is not base64", err.Error()+".")
		}
	}
	return problems
}

// canonicalFile replaces the content with its hash, so that the same bytes have the same content id whichever argument
// supplies them.
func canonicalFile(a scrolls.Attrs) scrolls.Attrs {
	c := scrolls.Attrs{}
	for name, value := range port.WithoutPresent(a) {
		switch name {
		case "content", "content_base64", "source", "sha256":
		case "sensitive", "diff", "validate":
			// These only affect how the file is displayed and checked.
		case "overwrite":
			if isInitial(a) {
				c[name] = value
			}
		default:
			c[name] = value
		}
	}
	if mode, ok := place.ModeOf(a); ok {
		c["mode"] = host.ModeText(mode)
	}
	if hasContent(a) {
		c["sha256"] = wantedFile(&scrolls.Glyph{Attrs: a}).Hash
	}
	return c
}

// wantedFile returns a node with the glyph's declared content, and no mode or owner.
func wantedFile(g *scrolls.Glyph) host.Node {
	if text, ok := g.Attrs["content"].(string); ok {
		return host.FileNode([]byte(text))
	}
	if text, ok := g.Attrs["content_base64"].(string); ok {
		if data, err := base64.StdEncoding.DecodeString(text); err == nil { // checked when loaded
			return host.FileNode(data)
		}
	}
	ref, _ := g.Attrs["source"].(map[string]any)
	n := host.FileNode(nil)
	n.Data = nil
	if isRemote(g) {
		n.Hash = strings.ToLower(argumentsOf(g.Attrs).sha256)
		return n
	}
	n.Hash, _ = ref["sha256"].(string)
	switch size := ref["size"].(type) {
	case json.Number:
		n.Size, _ = size.Int64()
	case int64:
		n.Size = size
	}
	n.Local = g.Files["source"]
	if n.Local == "" {
		n.Blob = n.Hash // the glyph comes from the journal, which also stores the content
	}
	if n.Size == 0 {
		n.Data = []byte{}
	}
	return n
}

func makeFileNode(w *port.World, g, was *scrolls.Glyph, beneath, now host.Node) (host.Node, error) {
	bytes, err := contentOf(w, g, now)
	if err != nil {
		return bytes, err
	}
	return place.WithMetadata(w, bytes, g, was, beneath, now, host.DefaultFileMode)
}

// contentOf is like wantedFile, but also locates the content if the source is a URL.
func contentOf(w *port.World, g *scrolls.Glyph, now host.Node) (host.Node, error) {
	if isRemote(g) {
		return remoteNode(w, g, now)
	}
	return wantedFile(g), nil
}

// renderFile implements port.Kind.Renders. A placeholder stands for content that is not on this machine, or not valid.
func renderFile(g *scrolls.Glyph) map[string]host.Node {
	if !hasContent(g.Attrs) || argumentsOf(g.Attrs).absent {
		return nil
	}
	n := wantedFile(g)
	if isRemote(g) || n.Hash == "" {
		n = host.FileNode([]byte(scrolls.Unknown))
		if slices.ContainsFunc(contentAttrs, g.IsSensitive) {
			n = host.FileNode([]byte(scrolls.Hidden))
		}
	}
	if mode, ok := place.ModeOf(g.Attrs); ok {
		n.Mode = mode
	} else if isPrivateGlyph(g) {
		n.Mode = usualMode([]*scrolls.Glyph{g})
	}
	return map[string]host.Node{pathOf(g.Attrs): n}
}
