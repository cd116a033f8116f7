package scrolls

import (
	"encoding/base64"
	"fmt"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/hashicorp/hcl/v2"
)

// maxShebang is the length up to which Linux reads a #! line.
const maxShebang = 256

// hasCRShebang reports whether text begins with a #! line that ends in a carriage return. Linux takes that character for
// a part of the interpreter's name, or of its argument.
func hasCRShebang(text string) bool {
	if !strings.HasPrefix(text, "#!") {
		return false
	}
	line, _, _ := strings.Cut(text, "\n")
	return strings.HasSuffix(line, "\r")
}

// warnOfCRShebangs warns of each argument of g that has the text of a program with such a #! line.
func (r *glyphReader) warnOfCRShebangs(g *Glyph) {
	for _, w := range g.attrRanges {
		walkTexts(g.Attrs[w.attr], func(text string) {
			if strings.HasSuffix(w.attr, "_base64") {
				head, _ := base64.StdEncoding.DecodeString(text[:min(len(text), 2*maxShebang)]) // the kind reports invalid base64
				text = string(head)
			}
			if hasCRShebang(text) {
				r.warnOfCRShebang(fmt.Sprintf("the program in %s %q", g.Kind, g.Label), g.sourceRange(w))
			}
		})
	}
}

// warnOfCRSource is warnOfCRShebangs for an argument that names a file or a directory.
func (r *glyphReader) warnOfCRSource(answer DiskAnswer, name string, isSecret bool, at hcl.Range) {
	switch {
	case answer.CRProgram == "":
	case isSecret:
		r.warnOfCRShebang("a program in this source", at)
	default:
		r.warnOfCRShebang(strconv.Quote(r.exprs.displayPath(filepath.Join(name, string(answer.CRProgram)))), at)
	}
}

func (r *glyphReader) warnOfCRShebang(program string, at hcl.Range) {
	r.log.warn("Program has Windows line endings", fmt.Sprintf("The #! line of %s ends in a carriage return (CRLF), so the program cannot start. "+
		"Convert its file to LF line endings. If git converted it, put the line \"* text=auto eol=lf\" into .gitattributes, and clone again.", program), at)
}

// findCRProgram returns the name of the first executable file whose #! line ends in a carriage return, or "".
func (d *directoryTar) findCRProgram() (string, error) {
	head := make([]byte, maxShebang)
	for i := range d.entries {
		e := &d.entries[i]
		if e.size == 0 || e.info.Mode()&0o100 == 0 {
			continue
		}
		start := head[:min(e.size, maxShebang)]
		if err := d.readFile(e, start, 0); err != nil {
			return "", entryError(e.name, err)
		}
		if hasCRShebang(string(start)) {
			return e.name, nil
		}
	}
	return "", nil
}
