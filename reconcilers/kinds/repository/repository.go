package repository

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/kinds/apt"
	"golem/reconcilers/kit/ownfile"
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
	"golem/reconcilers/system/aptget"
	"golem/scrolls"
)

// Reconciler manages apt archives.
var Reconciler = single.New[Archive](&Kind, archives{})

// An Archive is the state of an apt archive's files on the host. The journal stores it.
type Archive struct {
	Source ownfile.File `json:"source"`
	Key    ownfile.File `json:"key"`
	// Auth is the file with the login. golem reads it only if the current or previous glyph has a login.
	Auth ownfile.File `json:"auth,omitzero"`
	// Lists holds the file names of apt's package lists for the archive.
	Lists []string `json:"lists,omitempty"`
}

// archives implements single.Resource.
type archives struct{}

func (archives) Name(g *scrolls.Glyph) string { return argumentsOf(g.Attrs).name }

// Preload fetches the package lists of new archives, so that the plan can show their packages.
func (a archives) Preload(ctx context.Context, w *port.World, glyphs []*scrolls.Glyph, _ []string) ([]port.Mistake, error) {
	if !w.Host.Booted {
		return nil, nil
	}
	var fresh []newArchive
	for _, g := range glyphs {
		now, err := a.LookFor(ctx, w, single.View[Archive]{Request: port.Request{Resource: a.Name(g)}, Glyph: g})
		if err != nil {
			return nil, err
		}
		args := argumentsOf(g.Attrs)
		there := now.holds(args) || now.holdsOpenly(args)
		if !there || len(now.Lists) == 0 {
			// Other users cannot read the plan's temporary copy of the source, so it may contain the login.
			source := aptget.NewSource{Name: args.name + ".sources", Text: sourceText(args), KeyFile: keyFile(args.name), Key: keyText(args)}
			fresh = append(fresh, newArchive{g, source, there})
		}
	}
	if len(fresh) == 0 {
		return nil, nil
	}
	return preview(ctx, w, fresh)
}

func (archives) Look(_ context.Context, w *port.World, name string) (Archive, error) {
	source, err := ownfile.Look(w, sourceFile(name))
	key, kerr := ownfile.Look(w, keyFile(name))
	return Archive{Source: source, Key: key}, errors.Join(err, kerr)
}

// LookFor extends Look with the login file and apt's lists, which depend on the glyph's URL.
func (a archives) LookFor(ctx context.Context, w *port.World, v single.View[Archive]) (Archive, error) {
	now, err := a.Look(ctx, w, v.Resource)
	now.Lists = listsOf(w, v.Glyph, v.Old)
	if err == nil && (hasAuthFile(v.Glyph) || hasAuthFile(v.Old)) {
		now.Auth, err = ownfile.Look(w, authFile(v.Resource))
	}
	return now, err
}

// holds reports whether the archive's files have the declared content.
func (a Archive) holds(args arguments) bool {
	auth := authText(args)
	return a.has(writtenSource(args), args.key) && (auth == "" || string(a.Auth.Text) == auth)
}

// holdsOpenly reports whether the files match args in the format of older releases, with the login in the source file.
func (a Archive) holdsOpenly(args arguments) bool {
	return a.has(sourceText(args), args.key)
}

func (a Archive) has(source, key string) bool {
	return fields(string(a.Source.Text)) == fields(source) && (key == "" || withLF(string(a.Key.Text)) == withLF(key))
}

// fields normalizes a source file for comparison: it drops comments and extra spaces, and sorts the lines.
func fields(text string) string {
	var all []string
	for line := range strings.Lines(text) {
		if line = strings.Join(strings.Fields(line), " "); line != "" && line[0] != '#' {
			all = append(all, line)
		}
	}
	return strings.Join(sorted(all), "\n")
}

// Compared returns the fields used to detect a change. It omits apt's package lists, which are only a cache.
func (archives) Compared(a Archive) any {
	return []any{a.Source.Node.Type == host.File, fields(string(a.Source.Text)), a.Key.Node.Type == host.File, a.Key.Text, a.Auth.Text}
}

func (archives) Show(a Archive) map[string]any {
	if !a.Source.There() {
		return nil
	}
	shown := map[string]any{"source": string(a.Source.Text)}
	if prints, err := fingerprints(string(a.Key.Text)); err == nil {
		shown["fingerprint"] = strings.Join(prints, " ")
	}
	return shown
}

func (archives) Want(_ context.Context, w *port.World, v single.View[Archive]) (single.Target[Archive], error) {
	args := argumentsOf(v.Glyph.Attrs)
	name, key, to := v.Resource, keyText(args), v.Now
	err := v.Now.Source.Refuse(w, sourceFile(name), v.Glyph.Key)
	if key != "" {
		err = errors.Join(err, v.Now.Key.Refuse(w, keyFile(name), v.Glyph.Key))
	}
	auth := authText(args)
	if auth != "" {
		err = errors.Join(err, v.Now.auth().Refuse(w, authFile(name), v.Glyph.Key))
	}
	if err != nil {
		return single.Target[Archive]{}, &port.AttrError{Attr: "name", Summary: "Repository cannot be written", Err: err}
	}
	reason := args.url + " " + strings.Join(args.suites, " ")
	if auth == "" && v.Now.Auth.There() {
		to.Auth = v.Found.Auth
	}
	asReleased := v.Left.holdsOpenly(args) && v.Now.holdsOpenly(args) // keep an older golem's format, so that upgrading golem changes nothing
	if !v.Now.holds(args) && !asReleased {
		to.Source = v.Now.Source.With(w, writtenSource(args))
		if auth != "" {
			to.Auth = closed(v.Now.Auth.With(w, auth))
			reason += ", login in " + authFile(name)
		} else if hasLogin(args) {
			to.Source = closed(to.Source)
		}
		if key != "" {
			to.Key = v.Now.Key.With(w, key)
		} else if v.Old != nil && argumentsOf(v.Old.Attrs).key != "" {
			to.Key = v.Found.Key
		}
	}
	if prints, err := fingerprints(key); err == nil {
		reason += ", signed by " + strings.Join(prints, " and ")
	}
	t := target(v, port.EffectWrite, to, reason)
	// If the URL gains credentials and their auth.conf.d file already exists, record that file so that an undo restores it.
	isFirstLogin := !v.First() && v.Found.Auth.Node.Type == "" && !v.Left.Auth.There()
	if isFirstLogin && v.Now.Auth.There() && !port.IsUnknown(v.Record.Found) {
		t.Found = &v.Found
		t.Found.Auth = v.Now.Auth
	}
	if why := apt.Unread(w, v.Glyph.Key); why != nil {
		t.AddNote("apt cannot read it before the run")
		t.Unknown = unknownLists(why)
	} else if !w.Applying && to.Source.Text != v.Now.Source.Text {
		t.Warnings = warnOfCopies(w, v.Glyph)
	}
	return t, nil
}

func target(v single.View[Archive], effect port.Effect, to Archive, reason string) single.Target[Archive] {
	files := []string{sourceFile(v.Resource), keyFile(v.Resource), authFile(v.Resource)}
	return single.Target[Archive]{To: to, Effect: effect, Reason: reason, Touches: files, SawBeyond: true}
}

func (archives) Undeclare(ctx context.Context, w *port.World, v single.View[Archive]) (single.Target[Archive], error) {
	if layer := v.OnlyLayer(); layer != nil && !layer.Changed {
		return single.Target[Archive]{Forget: true, Reason: "it was there before golem; left as it is"}, nil
	}
	if !hasAuthFile(v.Glyph) {
		v.Found.Auth = v.Now.Auth // the file was already restored when the login was removed
	}
	if v.Found.Source.There() {
		return target(v, port.EffectRestore, v.Found, "the original source comes back"), nil
	}
	t := target(v, port.EffectDelete, v.Found, "golem created it; its key and apt's lists of it go, too")
	if w.Host.Booted && !w.Applying && len(v.Now.Lists) > 0 {
		t.Warnings = warnOfLostUpdates(ctx, w, v.Glyph)
	}
	return t, nil
}

// warnOfLostUpdates warns about the packages that stay installed without a source. A failure of apt is only a warning,
// because removing the source may fix it.
func warnOfLostUpdates(ctx context.Context, w *port.World, g *scrolls.Glyph) []port.Warning {
	args := argumentsOf(g.Attrs)
	switch names, err := apt.OnlyFrom(ctx, w, publicURL(args), args.suites); {
	case err != nil:
		return []port.Warning{{Message: fmt.Sprintf("golem cannot tell which packages lose their updates with %s: %v.", g.Key, err)}}
	case len(names) > 0:
		return []port.Warning{{Message: fmt.Sprintf("Without %s, these packages stay installed and get no more updates: %s.", g.Key, phrases.AndList(names))}}
	}
	return nil
}

// Prepare makes sure that the files can be written.
func (archives) Prepare(ctx context.Context, w *port.World, t *port.Turn, c single.Change[Archive]) error {
	var errs []error
	for _, file := range fileChanges(c) {
		errs = append(errs, file.Prepare(w, t))
	}
	return errors.Join(errs...)
}

// fileChanges returns the changes of an archive's files.
func fileChanges(c single.Change[Archive]) []ownfile.Change {
	return []ownfile.Change{
		{Path: authFile(c.Resource), From: c.From.auth(), To: c.To.auth(), Left: c.Left.Auth, Undo: c.Undo, Step: c.Step},
		{Path: keyFile(c.Resource), From: c.From.Key, To: c.To.Key, Left: c.Left.Key, Undo: c.Undo, Step: c.Step},
		{Path: sourceFile(c.Resource), From: c.From.Source, To: c.To.Source, Left: c.Left.Source, Undo: c.Undo, Step: c.Step},
	}
}

// Enact writes the login and the key before the source, and has apt read the archive's lists.
func (archives) Enact(ctx context.Context, w *port.World, store port.Store, c single.Change[Archive]) error {
	w.Forget()
	files := fileChanges(c)
	if !c.To.Source.There() {
		slices.Reverse(files)
	}
	for _, file := range files {
		if err := file.Enact(ctx, w, store); err != nil {
			return err
		}
	}
	if !w.Host.Booted {
		return nil
	}
	return updateLists(ctx, w, c)
}

// Adopt returns the attributes that declare an existing apt source.
func (a archives) Adopt(ctx context.Context, w *port.World, name string) (scrolls.Attrs, error) {
	now, err := a.Look(ctx, w, name)
	if err != nil {
		return nil, err
	}
	if !sourceName().MatchString(name) || !now.Source.There() {
		return nil, port.Refuse("there is no %s", host.Quoted(sourceFile(name)))
	}
	attrs, options := scrolls.Attrs{"name": name}, map[string]any{}
	for line := range strings.Lines(string(now.Source.Text)) {
		field, value, _ := strings.Cut(strings.TrimSpace(line), ":")
		words := port.AnyList(strings.Fields(value))
		switch value = strings.TrimSpace(value); {
		case field == "" || field[0] == '#':
		case field == "Types" && value == "deb":
		case field == "URIs":
			attrs["url"] = value
		case field == "Suites" || field == "Components":
			attrs[strings.ToLower(field)] = words
		case field == "Signed-By" && value == keyFile(name):
			attrs["key"] = string(now.Key.Text)
		default:
			options[field] = value
		}
	}
	if len(options) > 0 {
		attrs["options"] = options
	}
	args := argumentsOf(attrs)
	if hasLogin(args) {
		return nil, port.Refuse("its URL has a login, which golem does not print; declare the repository with a sensitive variable in its url")
	}
	if args.url == "" || len(check(attrs)) > 0 || !now.holds(args) {
		return nil, port.Refuse("%s cannot be said as a repository; declare it as a file", host.Quoted(sourceFile(name)))
	}
	return attrs, nil
}

// InFile is a part of the port.ResourceType. It returns the name of the archive whose source file or key file is file.
func (a archives) InFile(ctx context.Context, w *port.World, file string) []string {
	dir, base := host.Split(file)
	name, isSource := strings.CutSuffix(base, ".sources")
	if !isSource {
		name = strings.TrimSuffix(base, ".asc")
	}
	if (file != sourceFile(name) && file != keyFile(name)) || dir == "" {
		return nil
	}
	attrs, err := a.Adopt(ctx, w, name)
	if err != nil || (file == keyFile(name) && argumentsOf(attrs).key == "") {
		return nil
	}
	return []string{name}
}
