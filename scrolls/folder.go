package scrolls

import (
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"strconv"

	"github.com/hashicorp/hcl/v2/hclsyntax"
)

// folder reads the local directory that an attribute names (Attr.Folder): the attribute becomes an object of file
// names, each with "sha256", "size" and "exec", whether its owner may execute it. Glyph.Files has where each one's
// bytes are, under the attribute's name, a slash and the file's.
func (l *loader) folder(g *Glyph, attr *hclsyntax.Attribute, name string, secret bool) {
	answer, err := l.look(diskFolder, name, "")
	if err == nil && len(answer.Files) == 0 {
		err = errors.New("it holds no file")
	}
	if err != nil {
		l.fail("Directory cannot be read", fmt.Sprintf("%s: %s.", named(name, "The directory", secret), err), attr.Expr.Range())
		return
	}
	if g.Files == nil {
		g.Files = map[string]string{}
	}
	found := map[string]any{}
	for _, f := range answer.Files {
		rel := string(f.Name)
		l.seen.addSum("file", l.noted(filepath.Join(name, rel)), f.SHA256)
		found[rel] = map[string]any{"sha256": f.SHA256, "size": json.Number(strconv.FormatInt(f.Size, 10)), "exec": f.Exec}
		g.Files[attr.Name+"/"+rel] = filepath.Join(l.located(name), rel)
	}
	g.Attrs[attr.Name] = found
}
