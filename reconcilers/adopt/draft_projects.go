package adopt

import (
	"cmp"
	"maps"
	"path"
	"slices"

	"golem/internal/hcltext"
	"golem/reconcilers/host"
	"golem/reconcilers/kinds/compose"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// addProjectFiles handles the files of the declared compose projects. The first compose file is the glyph's content, and
// further ones become file glyphs. .env is never copied, and a remark names the rest of the directory.
func (c *drafter) addProjectFiles() error {
	for _, it := range slices.Clone(c.items) {
		if !it.is(compose.Kind.Name) {
			continue
		}
		files := c.projects[it.name()]
		for _, p := range []string{files.ComposeFiles[0], files.EnvFile} {
			c.managed.known[p] = true
			c.items = slices.DeleteFunc(c.items, func(other *item) bool { return other.path() == p })
		}
		c.learnSecrets(&content{data: []byte(port.ReadOrEmpty(c.w.Host, files.EnvFile))})
		c.learnSecrets(&content{data: []byte(argumentsOf(it.attrs).content)})
		for _, p := range files.ComposeFiles[1:] {
			if c.find("file", p) == nil {
				c.addFor(c.leaf(containersLeaf), Proposal{"file", p, "a compose file of " + it.name()})
			}
			c.reached[p] = true
		}
		c.reached[files.Dir] = true
		if err := c.remarkOnProjectDir(it, files.Dir); err != nil {
			return err
		}
	}
	return nil
}

func (c *drafter) remarkOnProjectDir(project *item, dir string) error {
	names, err := c.firstNames(dir)
	var undeclared []string
	for _, name := range names {
		p := path.Join(dir, name)
		if p != c.projects[project.name()].ComposeFiles[0] && c.find("file", p) == nil {
			undeclared = append(undeclared, host.Quoted(name))
		}
	}
	if len(undeclared) > 0 {
		c.remark("%s in %s: %s uses them in place; a fresh host needs them by source and env", firstOf(undeclared, 10), host.Quoted(dir), project.key())
	}
	return err
}

// renderProject puts a project's compose file into the scroll, and keeps its secrets out in the same way as for any file.
// If the compose file cannot be included, for example because of a secret, the whole project is left out.
func (c *drafter) renderProject(it *item) {
	p := c.projects[it.name()].ComposeFiles[0]
	n, err := c.w.Look(p)
	if err != nil {
		c.remark("%v", err)
		return
	}
	body := &content{path: p, data: []byte(argumentsOf(it.attrs).content), isPrivate: c.isPrivate(p, n)}
	file := &item{leaf: it.leaf, kind: port.KindOf("file"), attrs: scrolls.Attrs{"path": p}, why: it.why, content: body, expressions: it.expressions}
	if !c.renderFile(file) {
		return
	}
	it.why, it.beside, it.uses, it.content, it.origin = file.why, file.beside, file.uses, body, body
	delete(it.attrs, "content")
	switch encoded := port.Str(file.attrs, "content_base64"); {
	case file.attrs["source"] != nil:
		it.expressions["content"] = "file(" + hcltext.Quote(file.beside.Name) + ")"
	case encoded != "" || it.expressions["content_base64"] != "":
		it.expressions = map[string]string{"content": "base64decode(" + cmp.Or(it.expressions["content_base64"], hcltext.Quote(encoded)) + ")"}
	default:
		maps.Copy(it.attrs, port.Without(file.attrs, "path"))
	}
	c.items = append(c.items, it)
}
