package adopt

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"golem/internal/pattern"
	"golem/internal/phrases"
	"golem/reconcilers/adopt/edits"
	"golem/reconcilers/adopt/secrets"
	"golem/reconcilers/host"
	"golem/reconcilers/kinds/file"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

const keptByOut = "it is a secret, which --out keeps in a file of variables"

// A variable is a sensitive variable of the draft, which holds one secret.
type variable struct{ name, about, value string }

// renderContents decides how each file's content is written: as edits, inline, in a file beside the scroll, or in a variable.
func (c *drafter) renderContents() {
	found := c.items
	for _, it := range found {
		it.origin = it.content
		if it.content != nil {
			c.learnSecrets(it.content)
		}
	}
	c.items = nil
	for _, it := range found {
		switch {
		case it.is("compose"):
			c.renderProject(it)
		case it.content == nil && it.compiles == "" && c.hasSecret(it.attrs):
			c.remark("%s %s (%s): one of its arguments seems to be a secret", it.kind.Name, host.Quoted(c.hidden(it.label)), it.why)
		case it.content == nil:
			c.items = append(c.items, it)
		case len(it.content.edits) > 0 && !slices.ContainsFunc(it.content.edits, func(e edits.Edit) bool { return !c.canRenderEdit(it.content, e) }):
			c.renderEdits(it)
		case len(c.managed.edits[it.path()]) > 0:
			c.remark("%s (%s): golem manages a part of it, and the rest cannot be written as entries or lines", host.Quoted(it.path()), it.why)
		case c.renderFile(it):
			if it.content.isCrontab {
				it.asCrontabCommand()
			}
			c.items = append(c.items, it)
		}
	}
	for i := range c.remarks {
		c.remarks[i] = c.hidden(c.remarks[i])
	}
}

// learnSecrets adds a file's secrets to c.known, so that they are also hidden in other files. A script may repeat a
// password without any hint like "password=".
func (c *drafter) learnSecrets(body *content) {
	text := string(body.data)
	var values []string
	for _, s := range c.secretsIn(text) {
		if start := strings.LastIndexByte(text[:s.From], '\n') + 1; !secrets.IsComment(text[start:s.To]) {
			values = append(values, text[s.From:s.To])
		}
	}
	if bare := strings.TrimSpace(text); (body.isPrivate || secrets.IsKeyFile(body.path)) && len(strings.Fields(bare)) == 1 {
		values = append(values, bare)
	}
	for _, value := range values {
		if secrets.Distinctive(value) && !bytes.Contains(body.shipped, []byte(value)) && !slices.Contains(c.known, value) {
			c.known = append(c.known, value)
		}
	}
}

// learnManagedSecrets remembers the sensitive values of the scrolls on the host, because the scan does not read managed files.
func (c *drafter) learnManagedSecrets(applied []state.Applied) {
	for _, a := range applied {
		for _, value := range a.Glyph.SecretParts {
			c.learnSecrets(&content{data: []byte(value), isPrivate: true})
		}
		if len(a.Glyph.Secret) > 0 {
			c.learnSecrets(&content{data: []byte(argumentsOf(a.Glyph.Attrs).content), isPrivate: true})
		}
	}
}

// secretsIn returns the secrets in a text. It skips ELF binaries, whose strings would cause many false matches.
func (c *drafter) secretsIn(text string) []secrets.Span {
	if strings.HasPrefix(text, elfMagic) {
		return nil
	}
	return secrets.Find(text, c.known...)
}

// hasSecret reports whether any argument contains a secret. It ignores paths, link targets and public SSH keys.
func (c *drafter) hasSecret(a scrolls.Attrs) bool {
	isPublic := func(text string) bool { return len(c.secretsIn(text)) == 0 }
	return !scrolls.AllTexts(map[string]any(port.Without(a, "path", "target", "authorized_keys")), isPublic) ||
		!isPublic(strings.Join(argumentsOf(a).command, " "))
}

// hidden returns text with each known secret replaced by "(secret)".
func (c *drafter) hidden(text string) string {
	for _, secret := range c.known {
		text = strings.ReplaceAll(text, secret, "(secret)")
	}
	return text
}

// secretAttrOf returns "line" or "value" if that argument of an edit contains a secret, and otherwise "". If the file is
// not world-readable, a word is assumed to be secret unless it is plainly harmless or the file's package shipped it.
func (c *drafter) secretAttrOf(body *content, e edits.Edit) string {
	args := argumentsOf(e.Attrs)
	attr, text := "line", args.line
	whole := text
	if args.hasValue {
		attr = "value"
		var isText bool
		if text, isText = args.value.(string); !isText {
			encoded, _ := json.Marshal(args.value) // decoded values always encode
			text = string(encoded)
		}
		whole = e.Label + " = " + text
	}
	// A value is also secret if one of its parent keys has a name like "password".
	isNamed := attr == "value" && slices.ContainsFunc(file.StepTexts(e.Attrs), func(step string) bool { return secrets.IsSetting(step, text) })
	isNew := (body.isPrivate || secrets.IsKeyFile(body.path)) && !secrets.Plain(text, string(body.shipped))
	isSecret := isNew || isNamed || len(c.secretsIn(whole)) > 0
	if port.Absent(e.Attrs) || text == "" || !isSecret {
		return ""
	}
	return attr
}

// canRenderEdit reports whether an edit of a file can be written in a scroll without showing a secret. A secret value can
// move into a variable. A secret in the setting's name or in a search pattern cannot be hidden.
func (c *drafter) canRenderEdit(body *content, e edits.Edit) bool {
	attr := c.secretAttrOf(body, e)
	_, isText := e.Attrs[attr].(string)
	fitsNoVariable := attr != "" && !isText
	hasSecretInKey := attr == "line" && !argumentsOf(e.Attrs).hasMatch
	if fitsNoVariable || hasSecretInKey || !scrolls.AllTexts(map[string]any(e.Attrs), isWritable) {
		return false
	}
	for _, name := range []string{"match", "after", "before"} {
		words := inExpression().ReplaceAllStringFunc(port.Str(e.Attrs, name), func(sign string) string {
			if len(sign) == 2 && sign != `\s` {
				return sign[1:]
			}
			return " "
		})
		if len(c.secretsIn(words)) > 0 || (body.isPrivate && !secrets.Plain(words, string(body.shipped))) {
			return false
		}
	}
	isOddKey := body.isPrivate && !settingName().MatchString(e.Label)
	return !isOddKey && len(c.secretsIn(e.Label)) == 0
}

var (
	// inExpression matches ^, $ and backslash escapes in a generated regular expression, to recover its plain words.
	inExpression = pattern.Of(`^\^|\$$|\\s[*+]?|\\.`)
	settingName  = pattern.Of(`^[A-Za-z_][A-Za-z_.-]*\d{0,3}[A-Za-z_.-]*$`)
)

// renderEdits declares a glyph for each changed line or setting of a file. It also declares the file's mode if somebody
// changed it, or if it keeps other users from reading a secret.
func (c *drafter) renderEdits(file *item) {
	hasSecret := false
	for _, e := range file.content.edits {
		it := &item{leaf: file.leaf, kind: e.Kind, label: e.Label, attrs: e.Attrs, why: file.why, origin: file.content, expressions: map[string]string{}}
		if attr := c.secretAttrOf(file.content, e); attr != "" {
			where := e.Label + " in " + host.Quoted(file.path())
			if !c.WithFiles {
				c.remark("%s: %s", where, keptByOut)
				continue
			}
			it.expressions[attr] = c.use(it, port.Str(e.Attrs, attr), variableName(file, e.Label), where)
			hasSecret = true
		}
		c.addValidate(it)
		c.items = append(c.items, it)
	}
	switch {
	case file.content.hasOwnMode:
	case hasSecret && file.content.hasClosedMode: // declare the mode: before the package is installed, a plan cannot see that it is safe
		file.attrs, file.why = port.Without(file.attrs, "owner", "group"), "this mode protects the secret in it"
	default:
		return
	}
	file.content = nil
	c.items = append(c.items, file)
}

// addValidate makes visudo check a sudoers file, where one syntax error locks every administrator out.
func (c *drafter) addValidate(it *item) {
	if isSudoers(it.path()) && c.exists("/usr/sbin/visudo") {
		it.attrs["validate"] = port.AnyList([]string{"visudo", "-cqf", "%s"})
	}
}

// renderFile sets a file item's content or source. It returns false if the file must be left out.
func (c *drafter) renderFile(it *item) bool {
	const mostLines, mostBytes = 12, 800 // longer texts are put into a file beside the scroll
	p, text := it.path(), string(it.content.data)
	spans := slices.DeleteFunc(c.secretsIn(text), func(s secrets.Span) bool { return isShippedLine(text, s, it.content.shipped) })
	isUTF16 := strings.HasPrefix(text, "\xff\xfe") || strings.HasPrefix(text, "\xfe\xff")
	isPrivate := it.content.isPrivate && (len(spans) > 0 || !c.hasOnlyPublicWords(p, text))
	hasUTF16Secret := isUTF16 && len(c.secretsIn(strings.ReplaceAll(text[2:], "\x00", ""))) > 0
	isAllSecret := isPrivate || secrets.IsKeyFile(p) || hasUTF16Secret
	isAllSecret = isAllSecret && strings.TrimSpace(text) != ""
	c.addValidate(it)
	if !scrolls.Spellable(text) && (c.WithFiles || len(text) <= maxPrinted) {
		it.why += "; it is no UTF-8 text"
	}
	isShort := len(text) <= mostBytes && strings.Count(text, "\n") <= mostLines
	switch {
	case !c.WithFiles:
		return c.renderInline(it, isAllSecret || len(spans) > 0)
	case isAllSecret || (len(spans) > 0 && !c.renderTemplate(it, spans)):
		attr, value := contentAttr(text)
		it.why += "; all of it is kept as a secret"
		it.expressions[attr] = c.use(it, value, variableName(it, path.Base(p)), "The content of "+host.Quoted(p)+".")
	case len(spans) > 0:
	case isWritable(text) && isShort && isPlainText(text):
		it.attrs["content"] = text
	default:
		it.beside = c.besideFile(it, "", it.content.data)
		it.attrs["source"] = it.beside.Name
	}
	return true
}

// hasOnlyPublicWords reports whether a file that others cannot read, as in /etc/ssh/sshd_config.d, is safe to show: all its
// words also occur in the program's world-readable configuration. It is always false without Options.WithFiles, because
// the scroll is then printed, and golem never prints such a file.
func (c *drafter) hasOnlyPublicWords(p, text string) bool {
	top := path.Dir(path.Dir(p))
	names, err := c.names(top)
	if !c.WithFiles || path.Dir(top) != "/etc" || err != nil {
		return false
	}
	var public []byte
	for _, name := range names {
		file := path.Join(top, name)
		isPackaged := c.owners[file] != "" || c.ucf[file] != ""
		if n, err := c.w.Look(file); err == nil && n.WorldReadable() && isPackaged {
			public = append(public, port.ReadOrEmpty(c.w.Host, file)...)
		}
	}
	isLoneWord := func(line string) bool { return len(strings.Fields(line)) == 1 }
	return len(public) > 0 && !slices.ContainsFunc(strings.Split(text, "\n"), isLoneWord) && secrets.Plain(text, string(public))
}

// isShippedLine reports whether the line with an apparent secret came with the package, like an example in a comment.
func isShippedLine(text string, s secrets.Span, shipped []byte) bool {
	from := strings.LastIndexByte(text[:s.From], '\n') + 1
	rest, _, _ := strings.Cut(text[s.To:], "\n")
	return bytes.Contains(shipped, []byte(text[from:s.To]+rest+"\n"))
}

// isPlainText reports whether a text is readable inline: as a heredoc, or as a short string without invisible characters.
func isPlainText(text string) bool {
	if strings.Count(text, "\n") > 1 {
		return strings.HasPrefix(textExpression(text, ""), "<<")
	}
	return !strings.ContainsAny(text, "\r\ufeff\x1b")
}

// contentAttr returns "content" and the text, or "content_base64" and its encoding if HCL cannot hold the text.
func contentAttr(text string) (attr, value string) {
	if isWritable(text) {
		return "content", text
	}
	return "content_base64", base64.StdEncoding.EncodeToString([]byte(text))
}

// renderInline sets a file item's content in a single-file scroll. It returns false for a secret or large file.
func (c *drafter) renderInline(it *item, isSecret bool) bool {
	where := fmt.Sprintf("%s (%s)", host.Quoted(it.path()), it.why)
	switch size := len(it.content.data); {
	case isSecret && it.content.isPrivate:
		c.remark("%s: not everybody may read it, so its bytes are not printed; --out keeps them in a file of variables", where)
	case isSecret:
		c.remark("%s: it holds a password or a key, so its bytes are not printed; --out keeps those in a file of variables", where)
	case size > maxPrinted:
		c.remark("%s: its %s are too many for a scroll; --out copies it", where, phrases.BytesText(int64(size)))
	default:
		attr, value := contentAttr(string(it.content.data))
		it.attrs[attr] = value
		if host.Beneath(it.path(), crontabDir) {
			it.attrs["sensitive"] = true
		}
		return true
	}
	return false
}

// renderTemplate turns a file into a template with a variable for each secret. It returns false if the whole file is one
// secret, or if no template can reproduce its exact bytes.
func (c *drafter) renderTemplate(it *item, spans []secrets.Span) bool {
	text := string(it.content.data)
	isAfterSign := func(s secrets.Span) bool { return s.From > 0 && strings.ContainsRune("$%", rune(text[s.From-1])) }
	isCutOff := func(s secrets.Span) bool { return !scrolls.Spellable(text[s.From:s.To]) }
	isAll := len(spans) == 1 && spans[0].To-spans[0].From == len(strings.TrimSpace(text))
	fitsTemplate := isWritable(text) && !strings.HasPrefix(text, "\ufeff")
	hasAwkwardSecret := slices.ContainsFunc(spans, isAfterSign) || slices.ContainsFunc(spans, isCutOff)
	if isAll || !fitsTemplate || hasAwkwardSecret {
		return false
	}
	escape := strings.NewReplacer("${", "$${", "%{", "%%{").Replace
	var template strings.Builder
	var inputs []string
	done := 0
	for _, s := range spans {
		use := c.use(it, text[s.From:s.To], variableName(it, c.hidden(s.Name)), s.Name+" in "+host.Quoted(it.path()))
		name := strings.TrimPrefix(use, "var.")
		fmt.Fprintf(&template, "%s${%s}", escape(text[done:s.From]), name)
		done = s.To
		if !slices.Contains(inputs, name+" = "+use) {
			inputs = append(inputs, name+" = "+use)
		}
	}
	template.WriteString(escape(text[done:]))
	it.beside = c.besideFile(it, ".tftpl", []byte(template.String()))
	it.why += "; it holds a secret"
	it.expressions["content"] = fmt.Sprintf("templatefile(%q, {\n%s\n})", it.beside.Name, strings.Join(inputs, "\n"))
	return true
}

var (
	// notInFileName matches the characters and leading dots that cause trouble for git, shells or other systems.
	notInFileName = pattern.Of(`[^\w/.@+-]|(^|/)\.`)
	notInVariable = pattern.Of(`[^a-z0-9]+`)
)

// besideFile returns a File for the draft's directory, with a unique and portable name derived from the item's path.
func (c *drafter) besideFile(it *item, suffix string, data []byte) *File {
	plain := FilesDir + notInFileName().ReplaceAllStringFunc(it.path(), func(odd string) string {
		if odd == "/." {
			return "/dot-"
		}
		return "_"
	})
	isTaken := func(name string) bool {
		return slices.ContainsFunc(c.items, func(other *item) bool {
			return other.beside != nil && (strings.EqualFold(other.beside.Name, name) || host.Beneath(other.beside.Name, name))
		})
	}
	name := plain + suffix
	for i := 2; isTaken(name); i++ {
		name = fmt.Sprintf("%s-%d%s", plain, i, suffix)
	}
	return &File{Name: name, Data: data}
}

// variableName returns a name like redis_requirepass.
func variableName(it *item, what string) string {
	name := strings.ToLower(what)
	if it.leaf.rank != filesRank && !strings.HasPrefix(name, it.leaf.name) {
		name = strings.ToLower(it.leaf.name) + "_" + name
	}
	return name
}

// use records that an item needs a secret, and returns its expression, var.NAME. Equal secrets share a variable.
func (c *drafter) use(it *item, value, name, about string) string {
	v := c.variables[value]
	if v == nil {
		plain := strings.Trim(notInVariable().ReplaceAllString(c.hidden(name), "_"), "_")
		if plain == "" || plain[0] <= '9' {
			plain = "secret_" + plain
		}
		v = &variable{plain, c.hidden(about), value}
		for i := 2; c.isVariable(v.name); i++ {
			v.name = fmt.Sprint(plain, "_", i)
		}
		c.variables[value] = v
	}
	it.uses = append(it.uses, v)
	return "var." + v.name
}

func (c *drafter) isVariable(name string) bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(c.variables)), func(v *variable) bool { return v.name == name })
}
