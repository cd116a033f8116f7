package adopt

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode"

	"golem/internal/hcltext"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// The names of the files in the directory of a generated scroll.
const (
	ScrollFile  = "main.hcl"
	FilesDir    = "files"
	SecretsFile = "secrets.auto.vars.hcl"
	IgnoreFile  = ".gitignore"
)

// A File is one file of a draft. Name is relative to the draft's directory.
type File struct {
	Name string `json:"name"`
	Data []byte `json:"data"`
}

// A Draft is a scroll generated from a scan.
type Draft struct {
	options   Options
	items     []*item // in the order of the scroll
	remarks   []string
	suspects  []string
	machineID string
}

// draft returns the finished Draft. It sorts the scroll's sections (leaves) into the order in which they must run.
// Within a section, packages come first, then accounts, paths and services.
func (c *drafter) draft() *Draft {
	order := [][]string{
		{"debconf"},
		{"apt"},
		{"group"},
		{"user"},
		{"directory", "git"},
		{"file", "entry", "line"},
		{"link"},
		{"command"},
		{"network"},
		{"container", "compose"},
		{"service"},
		{"database", "database_user"},
	}
	place := func(it *item) int { // other kinds, like sysctl, follow the packages
		if at := slices.IndexFunc(order, func(kinds []string) bool { return it.is(kinds...) }); at >= 0 {
			return at
		}
		return 1
	}
	items := withoutIdleCompilers(c.items)
	slices.SortStableFunc(items, func(a, b *item) int {
		return cmp.Or(compareLeaves(a.leaf, b.leaf), cmp.Compare(place(a), place(b)), cmp.Compare(a.path(), b.path()))
	})
	return &Draft{c.Options, items, c.remarks, c.suspects(), port.ReadOrEmpty(c.w.Host, machineIDFile)}
}

const machineIDFile = "/etc/machine-id"

// Keys returns the keys of the draft's glyphs.
func (d *Draft) Keys() []scrolls.Key {
	var keys []scrolls.Key
	for _, it := range d.items {
		keys = append(keys, it.key())
	}
	return slices.Compact(slices.Sorted(slices.Values(keys)))
}

// Notes returns a message for each manual change that was found on the host, but is left out of the generated scroll.
func (d *Draft) Notes() []string {
	var remarks []string
	for _, remark := range d.remarks {
		if remark = comment(remark); !slices.Contains(remarks, remark) {
			remarks = append(remarks, remark)
		}
	}
	return remarks
}

// Leaves returns the names of the generated scroll's sections, like "nginx", in order.
func (d *Draft) Leaves() []string {
	var names []string
	for _, it := range d.items {
		names = append(names, it.leaf.name)
	}
	return slices.Compact(names)
}

// Only returns a copy of the draft that has only the glyphs with the given keys.
func (d *Draft) Only(keys []scrolls.Key) *Draft {
	part := *d
	part.items = slices.DeleteFunc(slices.Clone(d.items), func(it *item) bool { return !slices.Contains(keys, it.key()) })
	return &part
}

// Drop removes a glyph from the draft, and adds a remark with the reason.
func (d *Draft) Drop(key scrolls.Key, why string) {
	d.items = slices.DeleteFunc(d.items, func(it *item) bool {
		if it.key() == key {
			d.remarks = append(d.remarks, fmt.Sprintf("%s (%s): %s", key, cmp.Or(it.why, "of the leaf "+it.leaf.name), why))
		}
		return it.key() == key
	})
	d.items = withoutIdleCompilers(d.items)
}

// Files returns the files of the draft's directory. The scroll is the last one, and without Options.WithFiles the only one.
func (d *Draft) Files() ([]File, error) {
	var files []File
	var variables []*variable
	for _, it := range d.items {
		if it.beside != nil {
			files = append(files, *it.beside)
		}
		for _, v := range it.uses {
			if !slices.Contains(variables, v) {
				variables = append(variables, v)
			}
		}
	}
	if d.options.WithFiles {
		files = append(files, File{IgnoreFile, []byte(SecretsFile + "\n")})
	}
	if len(variables) > 0 {
		text := "# The secrets of main.hcl, in clear text. Keep this file out of git, or encrypt it: golem explain secrets\n"
		for _, v := range variables {
			text += fmt.Sprintf("\n%s = %s\n", v.name, textExpression(v.value, "  "))
		}
		files = append(files, File{SecretsFile, []byte(text)})
	}
	text, err := scrolls.Format([]byte(d.text(variables)), ScrollFile)
	if err != nil {
		return nil, fmt.Errorf("lay out the scanned scroll: %w", err)
	}
	return append(files, File{ScrollFile, text}), nil
}

func (d *Draft) text(variables []*variable) string {
	var b strings.Builder
	fmt.Fprintf(&b, "# What differs on %s from its packages, found by golem adopt --scan. It changes nothing there: read it,\n", comment(d.options.Hostname))
	fmt.Fprintf(&b, "# keep what is meant, and delete the rest. The end names what is not declared.\nname = %q\n", d.options.Name)
	b.WriteString("\npolicy { on_worse = \"rollback\" }\n")
	for i, v := range variables {
		b.WriteString("\n")
		if i == 0 {
			fmt.Fprintf(&b, "# The values are in %s.\n", SecretsFile)
		}
		fmt.Fprintf(&b, "variable %q {\ndescription = %s\ntype = string\nsensitive = true\n}\n", v.name, hcltext.Quote(comment(v.about)))
	}
	for rest := d.items; len(rest) > 0; {
		end := 1
		for end < len(rest) && rest[end].leaf == rest[0].leaf {
			end++
		}
		d.writeLeaf(&b, rest[:end])
		rest = rest[end:]
	}
	for _, remark := range d.Notes() {
		fmt.Fprintf(&b, "\n# Not proposed: %s\n", remark)
	}
	if len(d.suspects) > 0 {
		fmt.Fprintf(&b, "\n# %s\n#   %s\n", SuspectsHeading, strings.Join(d.suspects, "\n#   "))
	}
	return b.String()
}

// writeLeaf writes one section of the scroll as an HCL block. A comment explains why each glyph is declared, and
// consecutive glyphs with the same reason share that comment.
func (d *Draft) writeLeaf(b *strings.Builder, items []*item) {
	l := items[0].leaf
	b.WriteString("\n")
	if l.about != "" {
		fmt.Fprintf(b, "# %s\n", l.about)
	}
	fmt.Fprintf(b, "scroll %q {\n", l.name)
	if l.rank == machineRank { // limit this section to this machine; its id is confidential, so write only a hash
		fmt.Fprintf(b, "when = startswith(try(filesha256(%q), \"\"), \"%.6x\")\n\n", machineIDFile, sha256.Sum256([]byte(d.machineID)))
	}
	wasShort := false
	for i, it := range items {
		text := d.block(it)
		isShort, hasNewReason := strings.Count(text, "\n") == 1, i == 0 || it.why != items[i-1].why
		continuesGroup := !hasNewReason && isShort && wasShort
		if i > 0 && !continuesGroup {
			b.WriteString("\n")
		}
		if hasNewReason && it.why != "" {
			fmt.Fprintf(b, "# %s\n", comment(it.why))
		}
		b.WriteString(text)
		wasShort = isShort
	}
	b.WriteString("}\n")
}

// block returns an item's HCL block.
func (d *Draft) block(it *item) string {
	attrs, expressions := maps.Clone(it.attrs), maps.Clone(it.expressions)
	if it.watch != nil {
		reload, restart := it.watch.triggers(d.items)
		for attr, keys := range map[string][]string{"reload_on": reload, "restart_on": restart} {
			if len(keys) > 0 {
				expressions[attr] = listOf(keys)
			}
		}
	}
	if it.compiles != "" {
		expressions["triggered_by"] = listOf(it.sourceKeys(d.items))
	}
	args := argumentsOf(attrs)
	if len(args.authorizedKeys) > 1 {
		expressions["authorized_keys"] = listOf(args.authorizedKeys)
	}
	if args.hasContent {
		expressions["content"] = textExpression(args.content, "      ")
	}
	// WriteGlyph writes only literals. So write a unique placeholder for each expression, and replace it afterwards.
	for attr := range expressions {
		delete(attrs, attr)
	}
	mark := "expression"
	for plain := string(scrolls.WriteGlyph(it.kind.Kind, it.label, attrs)) + fmt.Sprint(expressions); strings.Contains(plain, mark); {
		mark += "_"
	}
	var pairs []string
	for attr, expression := range expressions {
		attrs[attr] = mark + attr
		pairs = append(pairs, `"`+mark+attr+`"`, expression)
	}
	return strings.NewReplacer(pairs...).Replace(string(scrolls.WriteGlyph(it.kind.Kind, it.label, attrs)))
}

// listOf formats strings as an HCL list, with one element per line if the list is long.
func listOf(texts []string) string {
	const width = 80
	all := make([]string, len(texts))
	for i, text := range texts {
		all[i] = hcltext.Quote(text)
	}
	if line := strings.Join(all, ", "); len(line) <= width {
		return "[" + line + "]"
	}
	return "[\n" + strings.Join(all, ",\n") + ",\n]"
}

// textExpression formats text as an indented heredoc if that preserves its exact bytes, and otherwise as a quoted string.
func textExpression(text, indent string) string {
	const end = "EOT"
	isHidden := func(r rune) bool { return r != '\n' && r != '\t' && (!unicode.IsPrint(r) || unicode.IsMark(r)) }
	isFlush := strings.TrimLeft(text, " \t\n") == text // HCL removes the indentation that all lines share
	hasWholeLines := strings.Count(text, "\n") >= 2 && strings.HasSuffix(text, "\n")
	if !hasWholeLines || !isFlush || strings.ContainsFunc(text, isHidden) {
		return hcltext.Quote(text)
	}
	var b strings.Builder
	for line := range strings.Lines(strings.NewReplacer("${", "$${", "%{", "%%{").Replace(text)) {
		switch bare := strings.TrimSpace(line); {
		case bare == end || (bare == "" && line != "\n"):
			return hcltext.Quote(text)
		case bare != "":
			b.WriteString(indent)
		}
		b.WriteString(line)
	}
	return "<<-" + end + "\n" + b.String() + strings.TrimPrefix(indent, "  ") + end
}

// comment joins text into one line, and replaces unprintable characters.
func comment(text string) string {
	return strings.Map(func(r rune) rune {
		if !unicode.IsPrint(r) {
			return unicode.ReplacementChar
		}
		return r
	}, strings.Join(strings.Fields(text), " "))
}
