package scrolls

import (
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"strconv"

	"github.com/hashicorp/hcl/v2/hclsyntax"
)

// hashFolderAttr hashes the directory that an attribute names (see Attr.Folder). The attribute becomes a map from file
// name to "sha256", "size" and "exec" (the owner's execute bit). Glyph.Files gets each file's path, under the key
// "ATTRIBUTE/FILE".
func (r *glyphReader) hashFolderAttr(g *Glyph, attr *hclsyntax.Attribute, name string, secret bool) {
	answer, err := r.exprs.queryDisk(diskFolder, name, "")
	if err == nil && len(answer.Files) == 0 {
		err = errors.New("it holds no file")
	}
	if err != nil {
		r.log.fail("Directory cannot be read", fmt.Sprintf("%s: %s.", quoteUnlessSecret(name, "The directory", secret), err), attr.Expr.Range())
		return
	}
	r.noteCRSource(answer, name, secret, attr.Expr.Range())
	if g.Files == nil {
		g.Files = map[string]string{}
	}
	found := map[string]any{}
	for _, f := range answer.Files {
		rel := string(f.Name)
		r.files.digest.addSum("file", r.exprs.digestName(filepath.Join(name, rel)), f.SHA256)
		found[rel] = map[string]any{"sha256": f.SHA256, "size": json.Number(strconv.FormatInt(f.Size, 10)), "exec": f.Exec}
		g.Files[attr.Name+"/"+rel] = filepath.Join(r.exprs.glyphFilePath(name), rel)
	}
	g.Attrs[attr.Name] = found
}
