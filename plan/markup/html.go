package markup

import (
	"fmt"
	"html"
	"io"
	"strings"

	"golem/plan/layout"
	"golem/reconcilers/port"
)

// htmlHead starts the page. Its Content-Security-Policy forbids scripts and external resources, in case a name from the
// host contains markup.
const htmlHead = `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width">
<meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'">
<title>%s</title>
<style>
:root { color-scheme: light dark; --add: light-dark(#116329, #7ee787); --del: light-dark(#a40e26, #ffa198); --mod: light-dark(#7d4e00, #e3b341); --pale: light-dark(#59636e, #9198a1); --line: light-dark(#d1d9e0, #3d444d); }
body { font: 15px/1.45 system-ui, sans-serif; max-width: 70rem; margin: 2rem auto; padding: 0 1rem; }
h1 { font-size: 1.4rem; margin: 0 } h2 { font-size: 1.05rem; margin: 1.6rem 0 .4rem }
code, pre, .key { font: 13px/1.45 ui-monospace, monospace; overflow-wrap: anywhere }
table { border-collapse: collapse } td { padding: .15rem 1rem .15rem 0; vertical-align: top }
details { border-top: 1px solid var(--line); padding: .3rem 0 } details details, .glyph { border: 0; padding: .15rem 0 .15rem 1.2rem }
td.key { overflow-wrap: break-word } pre { tab-size: 4 } summary { cursor: pointer } .glyph { padding-left: 2.2rem }
pre { margin: .3rem 0 .6rem 1.2rem; padding-left: .8rem; border-left: 2px solid var(--line); white-space: pre-wrap }
pre span { display: inline-block; width: 100%%; box-sizing: border-box; vertical-align: top; padding-left: 3ch; text-indent: -3ch }
.add { color: var(--add) } .del { color: var(--del) } .mod { color: var(--mod) } .pale { color: var(--pale) }
@media (max-width: 34rem) { .size { display: none } } /* one line for each change, on a phone, too */
.warn { border-left: 3px solid var(--mod); padding-left: .7rem }
</style>
`

// collapseThreshold is the number of changes above which the diffs of new resources start collapsed, to keep the list
// readable.
const collapseThreshold = 30

// A Page holds the parts of a plan that the HTML function renders.
type Page struct {
	Heading, Summary string
	OtherText        string // the plan's body as plain text, without the sections on leaves and units
	Units            []port.UnitEffect
	Leaves           []Leaf
}

// A Leaf is one leaf of a Page.
type Leaf struct {
	Path    string
	Note    string // follows the path, like " (to destroy)"
	Totals  string // like "1 to create, 2 to stop"
	Changes []Change
}

// A Change is a port.Change with the verb and the symbol to display.
type Change struct {
	*port.Change
	Verb, Symbol string
	CommitLines  []string
}

// HTML writes a plan as a single web page: warnings and units first, and then collapsible leaves and diffs.
func HTML(w io.Writer, v Page) error {
	var b strings.Builder
	fmt.Fprintf(&b, htmlHead, escapeHTML(v.Heading))
	fmt.Fprintf(&b, "<h1>%s</h1>\n<p>%s</p>\n", escapeHTML(v.Heading), escapeHTML(v.Summary))
	if text := strings.TrimSpace(v.OtherText); text != "" {
		fmt.Fprintf(&b, "<pre class=\"warn\">%s</pre>\n", escapeHTML(text))
	}
	writeIrreversible(&b, v.Leaves)
	if len(v.Units) > 0 {
		b.WriteString("<h2>Units</h2>\n<table>\n")
		for _, e := range v.Units {
			fmt.Fprintf(&b, "<tr><td class=\"%s\">%s<td class=\"key\">%s<td>%s\n", unitClass(e.Do), escapeHTML(e.Do), escapeHTML(e.Unit), escapeHTML(e.Reason))
		}
		b.WriteString("</table>\n")
	}
	b.WriteString("<h2>Changes</h2>\n")
	changes := 0
	for _, leaf := range v.Leaves {
		changes += len(leaf.Changes)
	}
	for _, leaf := range v.Leaves {
		writeLeaf(&b, leaf, changes > collapseThreshold)
	}
	_, err := io.WriteString(w, b.String())
	return err
}

func writeIrreversible(b *strings.Builder, leaves []Leaf) {
	title := "<h2>Cannot be undone</h2>\n<table>\n"
	for _, leaf := range leaves {
		for _, c := range leaf.Changes {
			for _, no := range c.Irreversible {
				fmt.Fprintf(b, "%s<tr><td class=\"key mod\">%s<td>%s\n", title, escapeHTML(string(c.Key)), escapeHTML(no))
				title = ""
			}
		}
	}
	if title == "" {
		b.WriteString("</table>\n")
	}
}

func writeLeaf(b *strings.Builder, leaf Leaf, many bool) {
	if len(leaf.Changes) == 0 {
		return
	}
	fmt.Fprintf(b, "<details open><summary><b>%s</b>%s <span class=\"pale\">%s</span></summary>\n", escapeHTML(leaf.Path), escapeHTML(leaf.Note), escapeHTML(leaf.Totals))
	for _, c := range leaf.Changes {
		class := symbolClass(c.Symbol)
		head := fmt.Sprintf("<span class=\"%s\">%s</span> <span class=\"key\">%s</span> <span class=\"%s\">%s</span> <span class=\"pale\">%s</span>",
			class, c.Symbol, escapeHTML(string(c.Key)), class, escapeHTML(c.Verb), escapeHTML(c.Reason))
		for _, s := range c.Services {
			head += fmt.Sprintf("<br>&emsp;%s <b>%s</b> <span class=\"pale\">%s</span>", escapeHTML(s.Action), escapeHTML(s.Name), escapeHTML(s.Reason))
		}
		for _, line := range c.CommitLines {
			head += "<br>&emsp;" + escapeHTML(line)
		}
		if c.Diff == "" {
			fmt.Fprintf(b, "<div class=\"glyph\">%s</div>\n", head)
			continue
		}
		diff, opened := htmlDiff(c), " open"
		if lines := strings.Count(diff, "\n"); lines > layout.MaxDiffLines || (many && c.Symbol == "+") {
			opened, head = "", fmt.Sprintf("%s <span class=\"pale size\">(%s)</span>", head, layout.Count(lines, "line", "lines"))
		}
		fmt.Fprintf(b, "<details%s><summary>%s</summary><pre>%s</pre></details>\n", opened, head, diff)
	}
	b.WriteString("</details>\n")
}

func htmlDiff(c Change) string {
	var b strings.Builder
	hunks := strings.Count("\n"+c.Diff, "\n@@ ")
	for line := range strings.SplitSeq(strings.TrimSuffix(c.Diff, "\n"), "\n") {
		if strings.HasPrefix(line, "@@ ") && hunks == 1 {
			continue
		}
		class := "pale"
		switch {
		case strings.HasPrefix(line, "+"):
			class = "add"
		case strings.HasPrefix(line, "-"):
			class = "del"
		}
		fmt.Fprintf(&b, "<span class=\"%s\">%s</span>\n", class, escapeHTML(line))
	}
	return b.String()
}

func symbolClass(mark string) string {
	switch mark {
	case "+":
		return "add"
	case "-":
		return "del"
	case "~", "!":
		return "mod"
	}
	return "pale"
}

func unitClass(does string) string {
	switch does {
	case "stop":
		return "del"
	case "restart":
		return "mod"
	case "start", "reload":
		return "add"
	}
	return "pale"
}

// escapeHTML escapes markup and control characters, but keeps newlines and tabs.
func escapeHTML(text string) string {
	var b strings.Builder
	for part := range strings.SplitAfterSeq(text, "\n") {
		for i, word := range strings.Split(strings.TrimSuffix(part, "\n"), "\t") {
			if i > 0 {
				b.WriteByte('\t')
			}
			b.WriteString(html.EscapeString(layout.Printable(word)))
		}
		b.WriteString(part[len(strings.TrimSuffix(part, "\n")):])
	}
	return b.String()
}
