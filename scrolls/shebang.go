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

// A crProgram is a text or a file whose #! line ends in a carriage return.
type crProgram struct {
	name         string
	at           hcl.Range
	isExecutable bool // whatever the glyph's mode is
}

// warnOfCRShebangs warns of each argument of g that has or names a crProgram. The mistake is certain only in an executable
// file, since an interpreter that is given the file ignores the #! line.
func (r *glyphReader) warnOfCRShebangs(g *Glyph) {
	programs := r.crSources
	r.crSources = nil
	for _, w := range g.attrRanges {
		walkTexts(g.Attrs[w.attr], func(text string) {
			if strings.HasSuffix(w.attr, "_base64") {
				head, _ := base64.StdEncoding.DecodeString(text[:min(len(text), 2*maxShebang)]) // the kind reports invalid base64
				text = string(head)
			}
			if hasCRShebang(text) {
				programs = append(programs, crProgram{name: fmt.Sprintf("the program in %s %q", g.Kind, g.Label), at: g.sourceRange(w)})
			}
		})
	}
	for _, p := range programs {
		written, _ := g.Attrs["mode"].(string)
		mode, _ := strconv.ParseUint(written, 8, 32) // the kind reports an invalid mode
		isSurelyCopied := g.Attrs["include"] == nil && g.Attrs["exclude"] == nil
		r.log.warnOf(Mistake{
			At: p.at, Summary: "Program has Windows line endings",
			What: fmt.Sprintf("the #! line of %s ends in a carriage return (CRLF), so the program cannot start", p.name),
			Cure: "* text=auto eol=lf", Where: "in .gitattributes and clone again, or else convert the file to LF line endings",
		}, mode&0o111 != 0 || (p.isExecutable && isSurelyCopied), origin{module: r.exprs.module, at: p.at})
	}
}

// noteCRSource tells warnOfCRShebangs of an argument that names a file or a directory.
func (r *glyphReader) noteCRSource(answer DiskAnswer, name string, isSecret bool, at hcl.Range) {
	if answer.CRProgram == "" {
		return
	}
	p := crProgram{name: "a program in this source", at: at, isExecutable: answer.CRProgram != "."}
	if !isSecret {
		p.name = strconv.Quote(r.exprs.displayPath(filepath.Join(name, string(answer.CRProgram))))
	}
	r.crSources = append(r.crSources, p)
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
