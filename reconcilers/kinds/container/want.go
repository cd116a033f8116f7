package container

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"golem/internal/lists"
	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/systemd"
	"golem/scrolls"
)

// A turn holds the inputs and the result of planning one container.
type turn struct {
	w    *port.World
	e    engine
	name string
	v    view
	args containerArguments // the arguments of v.Glyph
	now  *container         // the current container, or nil
	was  *container         // the original container if golem replaced it (NAME.found), or nil
	to   target

	choice imageChoice
}

func newTurn(ctx context.Context, w *port.World, v view) (*turn, error) {
	t := &turn{w: w, v: v, args: containerArgumentsOf(v.Glyph.Attrs)}
	t.e, t.name = splitResource(w, v.Resource)
	all, err := t.e.about(ctx, t.name)
	t.now = byID(all, v.Now.ID)
	if v.Now.Aside == v.Found.ID {
		if c := byID(all, v.Found.ID); c != nil {
			was := *c
			was.foundRestart = v.Found.Restart
			t.was = &was
		}
	}
	return t, err
}

// isOwn reports whether golem created the current container.
func (t *turn) isOwn() bool {
	return !t.v.First() && t.v.Left.Make != "" && t.v.Now.Make == t.v.Left.Make
}

// hasNetworks reports whether the old or the new glyph names a network. If so, an earlier change in the same run may
// alter the container's state, because recreating a network reconnects its containers.
func (t *turn) hasNetworks() bool {
	return len(networksOf(t.v.Glyph)) > 0 || (t.v.Old != nil && len(networksOf(t.v.Old)) > 0)
}

// Want plans a declared container: golem creates, replaces, keeps or adopts it, or restores the original container.
func (containers) Want(ctx context.Context, w *port.World, v view) (target, error) {
	t, err := newTurn(ctx, w, v)
	if err != nil {
		return t.to, err
	}
	t.to.SawBeyond = t.hasNetworks()
	changed := !madeAlike(v.Old, v.Glyph)
	fits := false // whether NAME.found, the adopted container that golem replaced, matches the new glyph
	needsAnother := !v.Now.There() || (changed && t.isOwn())
	if t.was != nil && needsAnother {
		differs, err := t.e.differences(ctx, t.was, v.Glyph)
		if err != nil {
			return t.to, err
		}
		fits = len(differs) == 0
	}
	if !fits && (t.isOwn() || !v.Now.There()) {
		if err := t.chooseImage(ctx); err != nil {
			return t.to, err
		}
	}
	switch {
	case fits:
		t.restoreOriginal()
	case !v.Now.There():
		err = t.create(ctx)
	case t.isOwn() && (changed || t.changesImage()):
		err = t.replace(ctx)
	case t.isOwn():
		t.keep()
	default:
		err = t.adopt(ctx)
	}
	if err == nil {
		t.warnOfBoot(ctx)
		t.to.KeptData, err = t.e.keptVolumes(ctx, t.name, v.Now, t.to.To, v.Old)
	}
	return t.to, err
}

// runs reports whether the glyph wants the container to run.
func (t *turn) runs() bool { return t.args.state != "stopped" }

// create plans the creation of a missing container.
func (t *turn) create(ctx context.Context) error {
	if t.args.image == "" {
		return refuse("name", "No such container", "%s has no container %s to adopt, and no image says what to make one of", t.e.name, host.Quoted(t.name))
	}
	made, err := t.makeNew(ctx)
	if t.v.Old != nil && t.v.Left.There() && Kind.CID(t.v.Old) == Kind.CID(t.v.Glyph) {
		t.to.Cause, made = "removed by hand", "removed by hand; "+made
	}
	t.to.Reason = made
	return err
}

// makeNew plans a new container, and returns its description for the plan.
func (t *turn) makeNew(ctx context.Context) (string, error) {
	g := t.v.Glyph
	t.to.To = containerState{Make: newMark(), Running: t.runs(), Networks: networksOf(g), Aside: t.v.Now.Aside}
	t.to.Effect, t.to.RunsPrograms = port.EffectWrite, true
	if err := checkEnv(g); err != nil {
		return "", err
	}
	image := t.args.image
	id, err := t.e.imageID(ctx, image)
	if err != nil {
		return "", &port.AttrError{Attr: "image", Summary: "Image cannot be used", Err: err}
	}
	if id == "" && imageIDForm().MatchString(image) {
		return "", refuse("image", "Image not found", "%s has no image with the id %s, and by its id none can be pulled. "+
			"Write its name, with @sha256: and its digest if it has to be that very one", t.e.name, shortID(strings.TrimPrefix(image, "sha256:")))
	}
	protection, protectionErr := t.describeProtection(ctx)
	inherited, err := t.inheritVolumes(ctx)
	if err := cmp.Or(protectionErr, err); err != nil {
		return "", err
	}
	note, text := t.planImage(id), "made"
	if !slices.Contains(g.Secret, "image") {
		text += " from " + image
	}
	if t.to.To.Image == "" {
		text += ", which is pulled first,"
	}
	if t.runs() {
		text += " and started"
	}
	if command := t.args.command; len(command) > 0 && !slices.Contains(g.Secret, "command") {
		text += ": " + host.CommandText(command)
	}
	text = port.JoinReasons(text, note, inherited, protection)
	if busy := busyPorts(t.w.Host, g, t.now); len(busy) > 0 && t.runs() {
		text += "; " + port.NounNames("port", busy) + " of the host is in use now"
	}
	if kept := mountNames(g, t.v.Old); kept != "" {
		text += "; what is in " + kept + " stays, whatever happens to the container"
	}
	return text, nil
}

// mountNames lists the glyphs' mounted paths and named volumes for a message. It skips nil glyphs and sensitive mounts.
func mountNames(glyphs ...*scrolls.Glyph) string {
	var all []string
	for _, g := range glyphs {
		if g == nil || slices.Contains(g.Secret, "mounts") {
			continue
		}
		for _, m := range containerArgumentsOf(g.Attrs).mounts {
			name := host.Quoted(m.source)
			if m.volume != "" {
				name = "the volume " + m.volume
			}
			if !slices.Contains(all, name) {
				all = append(all, name)
			}
		}
	}
	return phrases.AndList(all)
}

// keep plans to keep golem's container, and to repair its name, networks and run state.
func (t *turn) keep() {
	to := t.v.Now
	to.Name, to.AsideRuns, to.Paused, to.Running = "", false, false, t.runs()
	to.Networks = lists.Union(to.Networks, networksOf(t.v.Glyph))
	t.changeInPlace(to)
}

// changeInPlace plans to bring the existing container to the given state, and describes each difference for the plan.
func (t *turn) changeInPlace(to containerState) {
	now := t.v.Now
	var causes, does []string
	mend := func(cause, remedy string) {
		causes, does = append(causes, cause), append(does, port.JoinReasons(cause, remedy))
	}
	t.to.To, t.to.Effect = to, port.EffectWrite
	if to.Name != now.Name {
		mend("it was renamed "+host.Quoted(now.Name), "it gets its name back")
	}
	if missing := lists.Without(to.Networks, now.Networks); len(missing) > 0 {
		mend("it is not on "+port.NounNames("network", missing), "it is put there")
	}
	if extra := lists.Without(now.Networks, to.Networks); len(extra) > 0 {
		mend("it is taken off "+port.NounNames("network", extra), "")
	}
	if now.AsideRuns && !to.AsideRuns {
		mend(asideName(t.name)+", which it replaced, was started", "stopped again")
	}
	switch {
	case to.Running && !now.Running:
		t.to.Effect = "start"
		mend("it is not running", "golem starts it")
	case !to.Running && now.Running:
		t.to.Effect = "stop"
		mend("it is running", "golem stops it")
	case now.Paused && !to.Paused:
		t.to.Effect = "start"
		mend("it is paused", "resumed")
	}
	if t.to.Cause, t.to.Reason = port.JoinReasons(causes...), port.JoinReasons(does...); t.to.Reason == "" {
		t.to.Reason = "already correct"
	}
}

// replace plans to replace a container that golem created.
func (t *turn) replace(ctx context.Context) error {
	if t.args.image == "" {
		return refuse("name", "Container cannot be changed",
			"the container %s needs a new one in its place, and no image says what to make it from", host.Quoted(t.name))
	}
	former := formerName(t.name)
	all, err := t.e.about(ctx, t.name)
	if err != nil {
		return err
	}
	if byName(all, former) != nil {
		return refuse("name", "Name is taken", "while a new one is made, the container %s is called %s, and there is one of that name",
			host.Quoted(t.name), host.Quoted(former))
	}
	made, err := t.makeNew(ctx)
	t.to.Reason = "a new container replaces the old one (" + cmp.Or(phrases.AndList(changedAttrs(t.v.Old, t.v.Glyph)), "image") + "): " + made
	t.to.Irreversible, t.to.Destroys = append(t.to.Irreversible, lostLayer), true
	return err
}

// adopt plans to take over somebody else's container, if the scroll allows that. A container that differs from the glyph
// is renamed to NAME.found and replaced.
func (t *turn) adopt(ctx context.Context) error {
	v, name := t.v, host.Quoted(t.name)
	known := !v.First() && v.Left.Make == "" && v.Left.ID == v.Now.ID // golem adopted it before
	if !t.args.adopt && !v.Glyph.Adopt && !known {
		return refuse("name", "Container already exists", "%s has a container %s that golem did not make (image %s, %s). "+
			"Write adopt = true, or an adopt block, to take it over, or choose another name", t.e.name, name, t.now.Config.Image, t.now.State.Status)
	}
	if !v.First() && !known {
		t.to.Found = &v.Now // somebody created this container since the last run, so an undo must restore it
	}
	differs, err := t.e.differences(ctx, t.now, v.Glyph)
	if err != nil {
		return err
	}
	if len(differs) == 0 {
		t.keepAdopted()
		return nil
	}
	if t.args.image == "" {
		attr, _, _ := strings.Cut(differs[0], " ")
		return refuse(attr, "Container cannot be changed", "the container %s differs in %s. That needs a new one, and no image says what to make it from",
			name, phrases.AndList(differs))
	}
	if v.Now.Aside != "" {
		return refuse("name", "Name is taken", "the container %s would have to make way as %s, and there is one of that name",
			name, host.Quoted(asideName(t.name)))
	}
	if err := t.e.checkAside(ctx, t.now); err != nil {
		return err
	}
	if err := t.chooseImage(ctx); err != nil {
		return err
	}
	made, err := t.makeNew(ctx)
	t.to.To.Aside = v.Now.ID
	if known {
		t.to.To.AsideLeaves = t.addedNetworks()
	}
	t.to.Reason = fmt.Sprintf("the container found differs in %s: it is stopped and kept as %s, a new one is %s",
		phrases.AndList(differs), asideName(t.name), made)
	return err
}

// restoreOriginal plans to reinstate the original container (NAME.found), because it matches the glyph now.
func (t *turn) restoreOriginal() {
	t.to.To, t.to.Effect = t.declared(t.v.Found), port.EffectRestore
	t.to.To.Aside, t.to.To.AsideRuns = "", false
	t.to.To.AsideLeaves = lists.Without(networksOf(t.v.Glyph), t.v.Found.Networks) // only needed to undo this step
	t.to.Reason = fmt.Sprintf("%s, which golem found, is as declared now: it gets its name back", asideName(t.name))
	if t.isOwn() {
		t.to.Reason += ", and golem's own is removed"
		t.to.Irreversible, t.to.Destroys = []string{lostLayer}, true
	}
}

// keepAdopted plans to keep an adopted container, and to adjust its networks and run state.
func (t *turn) keepAdopted() {
	to := t.v.Now
	if !t.v.First() {
		to.Networks = lists.Without(to.Networks, lists.Without(t.addedNetworks(), networksOf(t.v.Glyph)))
	}
	t.changeInPlace(t.declared(to))
	if t.v.First() {
		t.to.SaysAdopted, t.to.Reason = true, "adopted as it was found; "+t.to.Reason
	}
}

// declared returns an adopted container's state with the glyph's "state" and "networks" applied.
func (t *turn) declared(s containerState) containerState {
	if t.args.hasState {
		s.Running, s.Paused = t.runs(), false
	}
	s.Networks = lists.Union(s.Networks, networksOf(t.v.Glyph))
	return s
}

// addedNetworks returns the networks to which golem has connected an adopted container.
func (t *turn) addedNetworks() []string {
	if t.v.Old == nil {
		return nil
	}
	return lists.Without(networksOf(t.v.Old), t.v.Found.Networks)
}

// lostLayer describes the data that removing golem's container destroys.
const lostLayer = "its writable layer is lost"

// warnOfBoot warns in the plan if podman will not start the container at boot, despite its restart policy.
func (t *turn) warnOfBoot(ctx context.Context) {
	const unit = "podman-restart.service"
	restart := t.args.restart
	needsUnit := t.e.name == "podman" && (restart == "always" || restart == "unless-stopped")
	if !needsUnit || !t.w.Host.Systemd() || t.w.InForce(scrolls.MakeKey("service", unit)) != nil {
		return
	}
	u, err := systemd.Find(ctx, t.w, unit)
	if err != nil || u.File == "enabled" {
		return
	}
	var r release
	if restart == "unless-stopped" || !u.Known() {
		r, err = t.e.version(ctx)
	}
	switch {
	case restart == "unless-stopped" && r.before(5, 8): // podman-restart.service ignores this policy before 5.8, so enabling that unit would not help
	case u.Known():
		t.to.AddNote("it does not start with the host: " + unit + " is not enabled")
	case err == nil:
		t.to.AddNote("it does not start with the host: this podman has no " + unit)
	default: // podman is not installed yet
		t.to.AddNote("it starts with the host only if " + unit + " is enabled")
	}
}
