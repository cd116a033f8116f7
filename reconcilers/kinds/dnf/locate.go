package dnf

import (
	"context"
	"errors"
	"maps"
	"path"
	"slices"
	"strings"

	"golem/internal/phrases"
	"golem/reconcilers/port"
	"golem/reconcilers/system/dpkg"
	"golem/reconcilers/system/libdnf"
	"golem/reconcilers/system/rpm"
	"golem/scrolls"
)

// whyUnfit returns the summary and the detail with which a host is refused, or two empty texts.
func (r Reconciler) whyUnfit(w *port.World) (summary, detail string) {
	if !w.Host.Booted {
		return "Needs a live host", whyNoTree
	}
	_, err := libdnf.Interpreter(w)
	switch usesRPM := rpm.Manages(w.Host); {
	case !usesRPM && dpkg.ListsPackages(w.Host):
		return "Needs a host with dnf", "This host's packages are Debian's. Declare the package with the kind apt."
	case errors.Is(err, libdnf.ErrDnf5):
		return "dnf5 is not supported", port.Sentence(err) + " Install the package with a command that runs dnf, and has an undo."
	case !usesRPM || err != nil:
		return "Needs a host with dnf", "There is no dnf here. Install the package with this system's own tools."
	}
	return "", ""
}

// Locate implements port.Reconciler. An unfit host is one mistake, at the first glyph.
func (r Reconciler) Locate(ctx context.Context, w *port.World, glyphs []*scrolls.Glyph, gone []port.Gone) (map[*scrolls.Glyph]port.Spot, []port.Mistake, error) {
	if len(glyphs)+len(gone) == 0 {
		return nil, nil, nil
	}
	switch summary, detail := r.whyUnfit(w); {
	case summary == "":
	case len(glyphs) > 0:
		return nil, port.MistakesOfAll(glyphs[:1], "name", summary, detail), nil
	case !w.Host.Booted:
		return nil, nil, port.RemovalOnTree(gone[0].Key)
	default:
		return nil, nil, phrases.WithHint("remove "+string(gone[0].Key)+": this host no longer has dnf 4", "drop the glyph's record with golem state forget")
	}
	spots, s := map[*scrolls.Glyph]port.Spot{}, solverOf(w)
	s.declared = nil
	for _, g := range glyphs {
		spots[g] = port.Spot{Resource: argumentsOf(g.Attrs).name}
		s.declared = append(s.declared, spots[g].Resource)
	}
	mistakes, err := findNewest(ctx, w, glyphs)
	return spots, mistakes, err
}

// findNewest asks dnf once about all installed packages that follow the newest version. Without an answer, only their leaves stop.
func findNewest(ctx context.Context, w *port.World, glyphs []*scrolls.Glyph) ([]port.Mistake, error) {
	s := solverOf(w)
	s.newest, s.following = map[string]string{}, map[string]string{}
	v, err := look(ctx, w)
	if err != nil || w.RollsBack {
		return nil, err
	}
	var following []*scrolls.Glyph
	for _, g := range glyphs {
		args := argumentsOf(g.Attrs)
		if args.version != latest {
			continue
		}
		name, err := v.packageOf(v.installed, args, "")
		if err != nil {
			return nil, err
		}
		if name != "" {
			following, s.following[args.name] = append(following, g), name
		}
	}
	if len(following) == 0 {
		return nil, nil
	}
	answer, err := s.askNewest(ctx, w, v.installed)
	if err == nil && len(answer.Dead) > 0 && !slices.ContainsFunc(w.Glyphs, declaresRepository) {
		err = phrases.WithHint("look for a newer version: "+libdnf.DeadText(answer.Dead), libdnf.DeadHint(answer.Dead))
	}
	if err != nil {
		mistakes := port.MistakesOfAll(following, "version", "Newest version is not known", sentences(err))
		for i := range mistakes {
			mistakes[i].ForNow = true
		}
		return mistakes, ctx.Err()
	}
	if len(answer.Dead) > 0 { // this run may fix the repository
		addNote(w, "A newer \"latest\" version may be missing: "+libdnf.DeadText(answer.Dead)+".")
	}
	for resource, name := range s.following {
		s.newest[resource] = answer.Newest[name]
	}
	return nil, nil
}

func declaresRepository(g *scrolls.Glyph) bool {
	return path.Dir(port.Str(g.Attrs, "path")) == libdnf.RepositoryDir
}

// sentences returns an error and its hint as sentences.
func sentences(err error) string {
	if hint := phrases.HintOf(err); hint != "" {
		return port.Sentence(err) + " " + port.Sentence(errors.New(hint))
	}
	return port.Sentence(err)
}

func addNote(w *port.World, note string) {
	if !slices.Contains(w.Notes, note) {
		w.Notes = append(w.Notes, note)
	}
}

// Expand is a part of the port.ResourceType. A pattern matches the installed packages, and also those that the scroll has removed,
// which would otherwise come back.
func (r Reconciler) Expand(ctx context.Context, w *port.World, g *scrolls.Glyph, applied []*scrolls.Glyph) ([]scrolls.Attrs, bool, error) {
	wildcard := argumentsOf(g.Attrs).name
	if !strings.Contains(wildcard, "*") {
		return nil, false, nil
	}
	if summary, _ := r.whyUnfit(w); summary != "" { // Locate reports that
		return nil, false, nil
	}
	db, err := readDatabase(ctx, w)
	if err != nil {
		return nil, false, err
	}
	names := slices.Collect(maps.Keys(db.packages))
	for _, old := range applied {
		if args := argumentsOf(old.Attrs); old.Kind == kindName && args.isAbsent {
			names = append(names, args.name)
		}
	}
	slices.Sort(names)
	var all []scrolls.Attrs
	for _, name := range slices.Compact(names) {
		if matches, _ := path.Match(wildcard, name); matches { // the star is the pattern's only special character
			one := maps.Clone(g.Attrs)
			one["name"] = name
			all = append(all, one)
		}
	}
	return all, true, nil
}

// MakerOf implements port.PackageManager. golem does not record the accounts that an RPM creates.
func (Reconciler) MakerOf(*port.World, string) (string, error) { return "", nil }
