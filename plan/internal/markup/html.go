package markup

import (
	"fmt"
	"html"
	"io"
	"strings"

	"golem/plan/internal/layout"
	"golem/reconcilers/port"
)

// htmlHead allows no script and nothing from elsewhere, whatever a name on the host may hold.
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

// manyChanges is how many changes a page may have and still show what is in each new thing. On a longer one the list is
// read first, so only what changes or goes stands open.
const manyChanges = 30

// A Page has the texts of a plan that HTML lays out.
type Page struct {
	Heading, Verdict string
	Notes            string // the rest of the plan's text, without leaves and units
	Units            []port.UnitEffect
	Leaves           []Leaf
}

// A Leaf is one leaf of a Page.
type Leaf struct {
	Path    string
	Gone    bool   // it is no longer in the scroll
	Sums    string // how many changes it has of each verb
	Changes []Change
}

// A Change is a change with the verb and the mark that a person reads for it.
type Change struct {
	*port.Change
	Verb, Mark string
}

// HTML writes a plan as one page for a browser: the warnings and units first, and each leaf and diff to fold.
func HTML(w io.Writer, v Page) error {
	var b strings.Builder
	fmt.Fprintf(&b, htmlHead, asHTML(v.Heading))
	fmt.Fprintf(&b, "<h1>%s</h1>\n<p>%s</p>\n", asHTML(v.Heading), asHTML(v.Verdict))
	if text := strings.TrimSpace(v.Notes); text != "" {
		fmt.Fprintf(&b, "<pre class=\"warn\">%s</pre>\n", asHTML(text))
	}
	htmlWarnings(&b, v.Leaves)
	if len(v.Units) > 0 {
		b.WriteString("<h2>Units</h2>\n<table>\n")
		for _, e := range v.Units {
			fmt.Fprintf(&b, "<tr><td class=\"%s\">%s<td class=\"key\">%s<td>%s\n", unitClass(e.Do), asHTML(e.Do), asHTML(e.Unit), asHTML(e.Reason))
		}
		b.WriteString("</table>\n")
	}
	b.WriteString("<h2>Changes</h2>\n")
	changes := 0
	for _, leaf := range v.Leaves {
		changes += len(leaf.Changes)
	}
	for _, leaf := range v.Leaves {
		htmlLeaf(&b, leaf, changes > manyChanges)
	}
	_, err := io.WriteString(w, b.String())
	return err
}

// htmlWarnings lists the changes that cannot be undone.
func htmlWarnings(b *strings.Builder, leaves []Leaf) {
	title := "<h2>Cannot be undone</h2>\n<table>\n"
	for _, leaf := range leaves {
		for _, c := range leaf.Changes {
			for _, no := range c.Irreversible {
				fmt.Fprintf(b, "%s<tr><td class=\"key mod\">%s<td>%s\n", title, asHTML(string(c.Key)), asHTML(no))
				title = ""
			}
		}
	}
	if title == "" {
		b.WriteString("</table>\n")
	}
}

func htmlLeaf(b *strings.Builder, leaf Leaf, many bool) {
	if len(leaf.Changes) == 0 {
		return
	}
	gone := ""
	if leaf.Gone {
		gone = " (no longer in the scroll)"
	}
	fmt.Fprintf(b, "<details open><summary><b>%s</b>%s <span class=\"pale\">%s</span></summary>\n", asHTML(leaf.Path), gone, asHTML(leaf.Sums))
	for _, c := range leaf.Changes {
		class := markClass(c.Mark)
		head := fmt.Sprintf("<span class=\"%s\">%s</span> <span class=\"key\">%s</span> <span class=\"%s\">%s</span> <span class=\"pale\">%s</span>",
			class, c.Mark, asHTML(string(c.Key)), class, asHTML(c.Verb), asHTML(c.Reason))
		if c.Diff == "" {
			fmt.Fprintf(b, "<div class=\"glyph\">%s</div>\n", head)
			continue
		}
		diff, opened := htmlDiff(c), " open"
		if lines := strings.Count(diff, "\n"); lines > layout.MaxDiffLines || many && c.Mark == "+" {
			opened, head = "", fmt.Sprintf("%s <span class=\"pale size\">(%s)</span>", head, layout.Count(lines, "line", "lines"))
		}
		fmt.Fprintf(b, "<details%s><summary>%s</summary><pre>%s</pre></details>\n", opened, head, diff)
	}
	b.WriteString("</details>\n")
}

// htmlDiff colours a diff's lines.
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
		fmt.Fprintf(&b, "<span class=\"%s\">%s</span>\n", class, asHTML(line))
	}
	return b.String()
}

func markClass(mark string) string {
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

// asHTML is a text that stays text in a page. Lines and tabs stay what they are.
func asHTML(text string) string {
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
