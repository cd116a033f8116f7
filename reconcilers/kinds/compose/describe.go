package compose

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/images"
	"golem/state"
)

// An observation is the part of a plan that must not change before a saved plan is applied.
type observation string

// Same implements port.Sight.
func (o observation) Same(other any) bool { return other == o }

// finish describes the planned change for the plan's output, and encodes it for the journal.
func (t *turn) finish() (err error) {
	isDeclared := len(t.Set) > 0
	t.Acts = len(t.Actions)+len(t.Files) > 0 || t.Deferred != nil || t.Restores
	t.RunsPrograms, t.ReadsChanges = len(t.Actions) > 0 || t.Deferred != nil, t.Acts
	t.warnOfSkippedFiles()
	c := port.Change{
		Effect: port.EffectWrite, Reason: t.reason(), Services: t.serviceChanges(), There: len(t.From.Services) > 0,
		Before: t.From.shown(), After: t.shownResult(), KeptData: t.keptData(), Irreversible: t.listIrreversible(),
	}
	if !t.NoDiff {
		if c.Diff, err = t.listing().text(); err != nil {
			return err
		}
	}
	c.IsListing = c.Diff != ""
	if isDeclared {
		t.declare(c)
	} else {
		t.undeclare(c)
	}
	if t.Step == nil {
		return nil
	}
	if err := t.planUnitStop(); err != nil {
		return err
	}
	if err := t.prepareFiles(); err != nil {
		return err
	}
	if t.Deferred == nil {
		t.Seen = t.observation()
	}
	t.writeTo(t.Step)
	return nil
}

func (t *turn) declare(c port.Change) {
	old := t.OnlyLayer()
	isRelease := t.Acts && t.isDeclaredAsBefore() && !t.isOnlyRepair()
	switch {
	case isRelease: // a new image, or a change of another glyph's file
		c.Op, c.FollowsSource = state.Replace, true
	case !t.Acts && t.isDeclaredAsBefore() && (t.NeedsReview != "" || len(t.inputs.edited) > 0): // the journal must remember the file
		c.Op, c.Effect, c.FollowsSource = state.Replace, port.EffectRecord, true
	case !t.Judge(&Kind, old, t.glyph, t.Acts, &c, c.Reason):
		t.Step = nil
		return
	}
	t.Declare(&Kind, old, t.glyph, c, t.Acts)
	t.Step.After = t.NewRecord(t.found, t.To.withContainers(t.From), t.NewLayer(t.glyph, true))
}

func (t *turn) undeclare(c port.Change) {
	switch {
	case len(t.To.Services) == 0:
		c.Effect = port.EffectDelete
	case t.w.RollsBack && len(t.found.Services) > 0:
		c.Effect = port.EffectRestore
	default:
		c.Effect = port.EffectForget
	}
	t.Undeclare(&Kind, t.glyph.Key, t.glyph, c, t.Acts && c.Effect != port.EffectForget)
}

// isOnlyRepair reports whether the change only reverts drift, such as a file edited by hand, and moves no tag to a new
// image. It assumes that the glyph is unchanged.
func (t *turn) isOnlyRepair() bool {
	for _, tag := range t.Tags {
		if tag.After != "" && tag.After != tag.Before {
			return false
		}
	}
	hasDrift := slices.ContainsFunc(t.services(), func(name string) bool { return t.Actions[name].isDrift })
	return hasDrift || t.Deferred != nil || slices.ContainsFunc(t.Files, func(f fileChange) bool { return f.isDrift })
}

func (t *turn) observation() observation {
	parts := []any{host.Encode(t.Actions)}
	for _, name := range t.services() {
		parts = append(parts, t.From.Services[name].ids())
	}
	for _, f := range t.Files {
		parts = append(parts, f.Path, f.Before.Print())
	}
	for _, f := range t.inputs.foreign {
		parts = append(parts, f.path, f.hash)
	}
	for _, p := range t.inputs.edited {
		parts = append(parts, p, t.To.Undeclared[p])
	}
	return observation(hashOf(parts...))
}

// reason returns the project's one-line summary in the plan, like "takes over the running project".
func (t *turn) reason() string {
	if t.summary != "" {
		return t.summary
	}
	var parts []string
	if t.Record == nil && len(t.From.Services) > 0 {
		parts = append(parts, "takes over the running project")
	}
	if files := t.listing().listedFiles(); len(files) > 0 && !t.listing().isShown() {
		parts = append(parts, phrases.Counted(len(files), "file")+" in "+host.Quoted(t.args.dir))
	}
	var drifted []string
	for _, f := range t.Files {
		if f.isDrift {
			drifted = append(drifted, t.shortPath(string(f.Path)))
		}
	}
	if len(drifted) > 0 {
		parts = append(parts, firstAndCount(drifted)+" changed by hand")
	}
	var edited []string
	for _, p := range t.inputs.edited {
		edited = append(edited, t.shortPath(p))
	}
	if len(edited) > 0 {
		parts = append(parts, firstAndCount(edited)+" changed on the host")
	}
	if t.Restores {
		parts = append(parts, t.pendingRestore())
	}
	return port.JoinReasons(append(parts, t.envChange(), t.serviceCount(), t.describeBackupStop())...)
}

func (t *turn) serviceCount() string {
	all := len(t.To.Services) + len(t.services(verbRemove))
	switch {
	case t.Deferred != nil:
		return t.Deferred.Text()
	case t.Restores && len(t.From.Services) > 0:
		return "all its services stop meanwhile"
	case len(t.Actions) == 0:
		return "no service is touched"
	case len(t.Actions) == all:
		return phrases.Counted(all, "service")
	}
	count := fmt.Sprintf("%d of %d services", len(t.Actions), all)
	if more := len(t.possibleRestarts()); more > 0 {
		return fmt.Sprintf("%s, and perhaps %d more", count, more)
	}
	return count
}

// envChange names the variables of `env` that change.
func (t *turn) envChange() string {
	old := t.OnlyLayer()
	if old == nil {
		return ""
	}
	hashed := func(env map[string]any) map[string]string {
		hashes := map[string]string{}
		for name, value := range env {
			hashes[name] = hashOf(value)
		}
		return hashes
	}
	if names := changedKeys(hashed(argumentsOf(old.Glyph.Attrs).env), hashed(t.args.env)); len(names) > 0 {
		return "env changes in " + phrases.AndList(names)
	}
	return ""
}

func (c *change) serviceChanges() []port.ServiceChange {
	all := []port.ServiceChange{}
	for _, name := range c.services() {
		all = append(all, port.ServiceChange{Name: name, Action: string(c.Actions[name].Verb), Reason: c.Actions[name].reason()})
	}
	return append(all, c.possibleChanges()...)
}

func (a *action) reason() string {
	reason := strings.Join(a.reasons, "; ")
	switch {
	case a.Verb != verbStart:
	case a.Build:
		return reason + "; builds its image"
	case a.Pull != "" && a.ImageID == "":
		return reason + "; pulls " + a.Pull
	}
	return reason
}

// shown returns the project for JSON; nil if it has no services.
func (p project) shown() map[string]any {
	if len(p.Services) == 0 {
		return nil
	}
	services := map[string]any{}
	for name, s := range p.Services {
		services[name] = map[string]any{"image": s.Image, "image_id": s.first().ImageID}
	}
	return map[string]any{"dir": p.Dir, "services": services}
}

// shownResult returns the project's state after the change, for the plan's JSON. An image that has yet to be pulled or
// built has an empty id.
func (c *change) shownResult() map[string]any {
	result := c.To.withContainers(c.From)
	for name, s := range result.Services {
		if c.creates(name) {
			s.Containers = []container{{ImageID: c.Actions[name].ImageID}}
			result.Services[name] = s
		}
	}
	return result.shown()
}

// keptData lists the volumes and directories that stay although the project no longer uses them.
func (t *turn) keptData() (kept []port.Remain) {
	why := map[string]string{}
	for _, name := range t.services(verbRemove, verbRecreate) {
		isRemoved := t.Actions[name].Verb == verbRemove
		for i, c := range t.From.Services[name].Containers {
			for _, m := range c.Mounts {
				isUndefined := t.From.Volumes[m.Source] != "" && t.To.Volumes[m.Source] == ""
				switch use := m.Target + " of " + name; {
				case m.isAnonymous() && t.goesToOther(name, m):
				case m.isAnonymous() && (i >= t.To.Services[name].Replicas || t.isCovered(name, m)):
					why["the anonymous volume "+images.ShortID(m.Source)] = "it was " + use + ", and loses its service"
				case m.isAnonymous():
				case m.IsVolume && (isRemoved || isUndefined):
					why["the volume "+m.Source] = "it was " + use
				case isRemoved && m.IsWritable && t.keepsFiles(m.Source):
					why[m.Source] = "it was " + use
				}
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(why)) {
		kept = append(kept, port.Remain{Name: name, Why: why[name]})
	}
	return kept
}

// isCovered reports whether the service's new definition has a named volume or bind mount at the old mount's target path.
func (t *turn) isCovered(name string, old mount) bool {
	return t.model != nil && slices.ContainsFunc(t.model.mountsOf(name), func(m mount) bool { return m.Target == old.Target })
}

// keepsFiles reports whether dir is a directory that will still have entries after the planned change.
func (t *turn) keepsFiles(dir string) bool {
	dir = realPath(t.w, dir)
	names, err := t.w.Names(dir)
	return err == nil && !host.Protected[dir] && slices.ContainsFunc(names, func(name string) bool {
		return t.future[path.Join(dir, name)].Type != host.Absent
	})
}

func (t *turn) listIrreversible() []string {
	all := t.chooser.irreversible
	if names := t.services(verbRecreate, verbRemove); len(names) > 0 {
		all = append(all, "the writable layer of "+phrases.AndList(names)+" is lost; volumes and mounted files stay")
	}
	for _, name := range t.services(verbRecreate, verbRemove) {
		switch now := t.From.Services[name]; {
		case t.Record != nil || now.Settings != nil:
		case now.otherVersion != "":
			all = append(all, "an undo can only bring "+name+" back as its present compose files say")
		default:
			all = append(all, name+" does not run as its present compose files say, so an undo can only bring it back as they say")
		}
	}
	return all
}

func (t *turn) warnOfSkippedFiles() {
	if len(t.filePlanner.skipped) == 0 {
		return
	}
	var names []string
	for _, p := range t.filePlanner.skipped {
		names = append(names, host.Quoted(p))
	}
	const most = 10
	if len(names) > most {
		names = append(names[:most], fmt.Sprintf("%d more", len(names)-most))
	}
	message := "golem leaves " + phrases.AndList(names) + " as it is, because a container may have written there."
	if len(t.Set) > 0 {
		message += " To get the source's version, move that away, or mount its directory with :ro."
	}
	t.Warnings = append(t.Warnings, port.Warning{Key: t.glyph.Key, Argument: t.sourceAttr(), Message: message, Standing: true})
}

func firstAndCount(names []string) string {
	if len(names) == 1 {
		return names[0]
	}
	return fmt.Sprintf("%s and %d more", names[0], len(names)-1)
}
