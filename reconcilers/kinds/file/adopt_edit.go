package file

import (
	"context"
	"encoding/json"
	"slices"
	"strconv"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/kinds/file/edit"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// readEdited returns the content of the file from which an edit is adopted. It follows symlinks.
func readEdited(w *port.World, p string) ([]byte, error) {
	if err := port.RefuseFirst(host.CheckPath("path", p)); err != nil {
		return nil, err
	}
	at, err := w.Resolve(p, true)
	if err != nil {
		return nil, err
	}
	n, err := w.Host.Observe(w.Dirs, at.Real, host.MaxEditSize)
	switch {
	case err != nil:
		return nil, err
	case n.Type == host.Absent:
		return nil, port.Refuse("there is no file %s", host.Quoted(p))
	case n.Type != host.File:
		return nil, port.Refuse("%s is %s", host.Quoted(p), n.Type.Noun())
	case n.Size > host.MaxEditSize:
		return nil, port.Refuse("%s is too large for an edit", host.Quoted(p))
	}
	return n.Data, nil
}

// splitID splits the ID of an edit into the file's path and the rest. The ID is either a glyph's key, or PATH:TEXT with
// unescaped text. example is used in the error message.
func splitID(kind, id, example string) (p, rest string, err error) {
	if strings.HasPrefix(id, kind+":") {
		if parts := scrolls.Key(id).Parts(); len(parts) == 2 {
			return parts[0], parts[1], nil
		}
	} else if p, rest, ok := strings.Cut(id, ":"); ok && rest != "" {
		return p, rest, nil
	}
	return "", "", port.Refuse("name it with its file, like %s", host.Quoted("/etc/hosts:"+example))
}

func adoptLine(_ context.Context, w *port.World, id string) (scrolls.Attrs, error) {
	p, text, err := splitID(LineKind.Name, id, "10.0.0.5 db")
	if err != nil {
		return nil, err
	}
	content, err := readEdited(w, p)
	if err != nil {
		return nil, err
	}
	a := scrolls.Attrs{"path": p, "line": text}
	if !scrolls.Spellable(text) || !LineKind.Edit.Holds(&scrolls.Glyph{Kind: LineKind.Name, Attrs: a}, content) {
		return nil, port.Refuse("no line of %s is equal to it", host.Quoted(p))
	}
	return a, nil
}

func adoptRegion(_ context.Context, w *port.World, id string) (scrolls.Attrs, error) {
	p, name, err := splitID(RegionKind.Name, id, "NAME")
	if err != nil {
		return nil, err
	}
	content, err := readEdited(w, p)
	if err != nil {
		return nil, err
	}
	a := scrolls.Attrs{"path": p, "name": name, "content": ""}
	if err := port.RefuseFirst(RegionKind.Check(a)); err != nil {
		return nil, err
	}
	return edit.ReadRegion(a, content)
}

// adoptEntry returns the arguments that declare an existing key of a structured file (PATH:a.b.c), or a member of the
// list at that key (PATH:a.b.c:[MEMBER]).
func adoptEntry(_ context.Context, w *port.World, id string) (scrolls.Attrs, error) {
	a, steps, err := parseEntry(id)
	if err != nil {
		return nil, err
	}
	content, err := readEdited(w, pathOf(a))
	if err != nil {
		return nil, err
	}
	format := edit.FormatOf(a)
	if format == "" {
		return nil, port.Refuse("the file's name does not say how it is written. Declare it with a format = %s", edit.FormatNames())
	}
	var value any
	there := false
	for _, key := range []any{keyOf(steps, false), keyOf(steps, true), keyWithFields(steps)} { // a step may be a name, an index or fields
		if !there && key != nil {
			a["key"] = key
			if value, there, err = edit.GetEntry(a, content); err != nil {
				return nil, port.Refuse("%s: %v", host.Quoted(pathOf(a)), err)
			}
		}
	}
	if !there {
		return nil, port.Refuse("the key is not there")
	}
	member, isMember := a["member"]
	if !isMember {
		a["value"] = value
		return a, nil
	}
	list, _ := value.([]any)
	at := slices.IndexFunc(list, func(m any) bool { return edit.MemberText(m) == member })
	if at < 0 {
		return nil, port.Refuse("the list has no such member")
	}
	a["member"] = list[at]
	return a, nil
}

// parseEntry parses the ID of an entry. It returns the path, document and member as arguments, and the components of
// the key.
func parseEntry(id string) (a scrolls.Attrs, steps []string, err error) {
	text := strings.TrimPrefix(id, EntryKind.Name+":")
	a = scrolls.Attrs{}
	at := strings.LastIndex(text, ":[")
	isMember := at >= 0 && strings.HasSuffix(text, "]")
	if isMember {
		a["member"] = unescape(text[at+2 : len(text)-1])
		text = text[:at]
	}
	parts := strings.Split(text, ":")
	if len(parts) == 3 {
		number, ok := strings.CutPrefix(parts[1], "document ")
		if _, err := strconv.Atoi(number); ok && err == nil {
			a["document"] = json.Number(number)
			parts = slices.Delete(parts, 1, 2)
		}
	}
	if len(parts) != 2 || (parts[1] == "" && !isMember) {
		return nil, nil, port.Refuse("name it with its file and the steps of its key, like %s", host.Quoted("/etc/app.json:log.level"))
	}
	a["path"] = unescape(parts[0])
	if parts[1] != "" {
		for step := range strings.SplitSeq(parts[1], ".") {
			steps = append(steps, unescape(step))
		}
	}
	return a, steps, nil
}

// unescape decodes one escaped part of a glyph's key.
func unescape(part string) string { return scrolls.Key("x:" + part).Parts()[0] }

// keyOf returns an entry's "key" argument for the given components, like "a.b" for a and b. If the flag is true, numbers
// become list indexes, as in ["a", 0], and the result is nil if there is no number.
func keyOf(steps []string, places bool) any {
	plain, counts := len(steps) > 0, false
	list := make([]any, len(steps))
	for i, step := range steps {
		list[i] = step
		n, err := strconv.Atoi(step)
		isIndex := err == nil && n >= 0 && strconv.Itoa(n) == step
		if places && isIndex {
			list[i], counts = json.Number(step), true
		}
		plain = plain && step != "" && !strings.Contains(step, ".")
	}
	switch {
	case places && !counts:
		return nil
	case plain && !counts:
		return strings.Join(steps, ".")
	}
	return list
}

// keyWithFields returns an entry's "key" argument in which a component like job_name=node chooses an item, or nil if there is
// no such component.
func keyWithFields(steps []string) any {
	list, chooses := port.AnyList(steps), false
	for i, step := range steps {
		fields := map[string]any{}
		for pair := range strings.SplitSeq(step, ",") {
			if name, text, isField := strings.Cut(pair, "="); isField {
				fields[name] = edit.MemberOf(text)
			}
		}
		if len(fields) > 0 {
			list[i], chooses = fields, true
		}
	}
	if !chooses {
		return nil
	}
	return list
}

// ReadFstab returns the arguments that declare the existing line for target in /etc/fstab.
func ReadFstab(w *port.World, target string) (scrolls.Attrs, error) {
	content, err := readEdited(w, host.Fstab)
	if err != nil {
		return nil, err
	}
	return edit.ReadFstabRow(content, target)
}
