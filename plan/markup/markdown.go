package markup

import (
	"fmt"
	"io"
	"strings"
	"unicode/utf8"

	"golem/plan/layout"
)

// maxMarkdownBytes limits the size of the Markdown. GitHub accepts comments of up to 65,536 characters.
const maxMarkdownBytes = 60_000

// Markdown writes a plan as a pull request comment: a heading, the summary line, and the body in a diff code block.
func Markdown(w io.Writer, heading, summary, body string) error {
	body = strings.Trim(body, "\n")
	var b strings.Builder
	fmt.Fprintf(&b, "### %s\n\n**%s**\n", escapeMarkdown(heading), escapeMarkdown(summary))
	if body != "" {
		lines := strings.Split(body, "\n")
		left := 0
		var block strings.Builder
		for i, line := range lines {
			if block.Len()+len(line) > maxMarkdownBytes {
				left = len(lines) - i
				break
			}
			block.WriteString(diffLine(line) + "\n")
		}
		fence := strings.Repeat("`", max(3, longestRun(block.String(), '`')+1))
		fmt.Fprintf(&b, "\n%sdiff\n%s%s\n", fence, block.String(), fence)
		if left > 0 {
			fmt.Fprintf(&b, "\n… and %s more, too many for a comment.\n", layout.Count(left, "line", "lines"))
		}
	}
	_, err := io.WriteString(w, b.String())
	return err
}

// diffLine moves a line's +, - or ! to the first column, where diff highlighting expects it.
func diffLine(line string) string {
	text := strings.TrimLeft(line, " ")
	if text == "" || len(text) == len(line) || !strings.ContainsRune("+-!", rune(text[0])) {
		return line
	}
	return text[:1] + line[:len(line)-len(text)] + text[1:]
}

func longestRun(s string, c byte) int {
	most, run := 0, 0
	for i := range len(s) {
		if run++; s[i] != c {
			run = 0
		}
		most = max(most, run)
	}
	return most
}

func escapeMarkdown(s string) string {
	var b strings.Builder
	for _, r := range s {
		if r < utf8.RuneSelf && strings.ContainsRune("\\`*_{}[]<>#|@", r) {
			b.WriteByte('\\')
		}
		b.WriteRune(r)
	}
	return b.String()
}
