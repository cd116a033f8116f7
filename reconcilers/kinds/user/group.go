package user

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"time"

	"github.com/zclconf/go-cty/cty"

	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/kit/programs"
	"golem/reconcilers/port"
	"golem/reconcilers/system/passwd"
	"golem/reconcilers/undo/uses"
	"golem/scrolls"
)

// GroupKind is the kind "group".
var GroupKind = port.Kind{
	Sort: GroupSort, Serves: true, Traced: true,
	Kind: scrolls.Kind{
		Name: "group", Version: 1, LabelAttr: "name", Combines: true,
		Doc: "A local group. You set its members at each `user` (`groups`). An existing group is used as it is. When you " +
			"remove the glyph from the scroll, golem removes a group that it created. The group stays if it is a user's " +
			"primary group, has members, or if a file, process, unit, rule of sudo or override of dpkg uses it; the plan names these.",
		Attrs: []scrolls.Attr{
			{Name: "name", Type: cty.String, Doc: "The group's name. Defaults to the label."},
			{
				Name: "gid", Type: cty.Number, Sum: scrolls.FromTheStart, Default: "the next free one",
				Doc: "The group's number. golem never changes it, because files would keep the old number.",
			},
			{Name: "system", Type: cty.Bool, Sum: scrolls.FromTheStart, Default: "`false`", Doc: "Gives a new group a low number. Ignored if the group already exists."},
		},
		Identity: func(a scrolls.Attrs) []string { return []string{accountArgumentsOf(a).name} },
		Check: func(a scrolls.Attrs) []scrolls.Problem {
			return append(checkName("name", accountArgumentsOf(a).name), checkNumber(a, "gid")...)
		},
		Canonical: func(a scrolls.Attrs) scrolls.Attrs {
			c := maps.Clone(a)
			if c["system"] == false {
				delete(c, "system")
			}
			return c
		},
	},
	Traits: groupTraits,
}

// accountArguments are the arguments that groups and users share. numberAttr parses the gid or uid.
type accountArguments struct {
	name   string
	system bool
}

func accountArgumentsOf(a scrolls.Attrs) accountArguments {
	return accountArguments{name: port.Str(a, "name"), system: a["system"] == true}
}

// groups implements single.Resource for the lines of local groups in group(5) and gshadow(5).
// It ignores the members, because user glyphs declare them.
type groups struct{}

// A groupState is the state of a group, with its lines copied verbatim from the account files.
// The journal stores it as JSON, so the tags must not change.
type groupState struct {
	There  bool   `json:"there"`
	Line   string `json:"line,omitempty"`
	Shadow string `json:"shadow,omitempty"`
	// Places has the index of each line in its file. It is not compared.
	Places map[string]int `json:"places,omitempty"`
	// AbsentUntil is the time when a step began to create the group, in Unix nanoseconds.
	AbsentUntil int64 `json:"absent_until,omitempty"`
}

func (s groupState) gid() int { return passwd.Number(s.Line, passwd.GroupGID) }

func (groups) Name(g *scrolls.Glyph) string { return accountArgumentsOf(g.Attrs).name }

// Preload finds the glyphs that cannot be applied on this host.
func (groups) Preload(_ context.Context, _ *port.World, glyphs []*scrolls.Glyph, _ []string) ([]port.Mistake, error) {
	return duplicateNumbers(glyphs, "gid"), nil
}

// Prepare refuses a change if the host lacks the tools for groups.
func (groups) Prepare(ctx context.Context, w *port.World, t *port.Turn, _ groupChange) error {
	return programs.Require(w, t, "", "groupadd")
}

// Look reads the group's lines.
func (groups) Look(_ context.Context, w *port.World, name string) (groupState, error) {
	all, err := passwd.Read(w)
	if err != nil {
		return groupState{}, err
	}
	s := groupState{Places: map[string]int{}}
	s.Line, s.Places[passwd.GroupFile] = all.Line(passwd.GroupFile, name)
	s.Shadow, s.Places[passwd.GshadowFile] = all.Line(passwd.GshadowFile, name)
	s.There = s.Line != ""
	return s, nil
}

// Compared limits comparisons to the group's existence and gid. User glyphs declare the members.
func (groups) Compared(s groupState) any { return []any{s.There, s.gid()} }

// Want plans the state of a declared group.
func (groups) Want(_ context.Context, w *port.World, v groupView) (groupTarget, error) {
	name := v.Resource
	if v.Now.There {
		err := gids.checkKept(v.Glyph, name, v.Now.gid())
		return groupTarget{To: v.Now, Effect: port.EffectWrite, Reason: "already correct"}, err
	}
	if err := checkNewName(name); err != nil {
		return groupTarget{}, err
	}
	all, err := passwd.Read(w)
	if err != nil {
		return groupTarget{}, err
	}
	last := v.Left
	if was, err := removalOf[groupState](w, GroupSort, name); err != nil {
		return groupTarget{}, err
	} else if was != nil {
		last = was.before
	}
	gid, err := gids.forNew(w, all, v.Glyph, name, last.gid())
	if err != nil {
		return groupTarget{}, err
	}
	to := v.Now
	to.There, to.Line = true, fmt.Sprintf("%s:x:%d:", name, gid)
	if to.Shadow == "" && all[passwd.GshadowFile] != nil {
		to.Shadow = name + ":!::"
	}
	reason := "a new group"
	if accountArgumentsOf(v.Glyph.Attrs).system {
		reason = "a new system group"
	}
	if gid >= 0 {
		reason += fmt.Sprintf(", gid %d", gid)
	}
	return groupTarget{To: to, Effect: port.EffectWrite, Reason: reason}, nil
}

// Undeclare plans the undo of a group that was removed from the scroll.
func (groups) Undeclare(_ context.Context, w *port.World, v groupView) (groupTarget, error) {
	switch {
	case !v.Now.There:
		return groupTarget{Forget: true, Reason: "already gone"}, nil
	case v.Found.There:
		origin, err := packageOrigin(w, "group "+host.Quoted(v.Resource))
		return groupTarget{Forget: true, Reason: cmp.Or(origin, leftAsFound)}, err
	case v.Now.gid() != v.Left.gid():
		return groupTarget{Forget: true, Reason: fmt.Sprintf("the name now belongs to another group (gid %d); left as it is", v.Now.gid())}, nil
	}
	to := v.Found
	to.Places = v.Now.Places
	return groupTarget{To: to, Effect: port.EffectDelete, Reason: "golem created it"}, nil
}

// Settle decides whether a group that golem created can be removed, once the run's earlier changes are planned.
func (groups) Settle(ctx context.Context, w *port.World, v groupView, g groupTarget, planned *groupTarget) (groupTarget, error) {
	if len(v.Set) > 0 || g.Effect != port.EffectDelete || g.Forget {
		return g, nil
	}
	use, err := groupInUse(w, v.Resource, v.Now)
	if err != nil || len(use) == 0 {
		g.Unsure = mayBeFreed(w, v.LastWave) // a home that is planned for removal may survive, and its files would keep the group in use
		return g, err
	}
	if planned != nil && !planned.Unsure {
		return g, &InUseError{"group " + v.Resource, use}
	}
	if mayBeFreed(w, v.LastWave) {
		g.Unsure, g.Reason = true, freedReason(use)
		return g, nil
	}
	return groupTarget{Forget: true, Reason: "golem created it, but it is in use and stays: " + firstFew(use), Postpone: !v.LastWave && !w.Applying}, nil
}

// groupInUse lists the remaining uses of a group, such as users, files and processes, at this point of the run.
func groupInUse(w *port.World, name string, s groupState) ([]string, error) {
	all, err := passwd.Read(w)
	if err != nil {
		return nil, err
	}
	use := usesAsPrimary(w, all, s.gid(), "")
	for _, user := range passwd.Members(s.Line) {
		if !leavesGroup(w, user, name) {
			use = append(use, "its member "+user)
		}
	}
	return append(use, usersIn(uses.OfAccount(w, name, passwd.ID{Group: true, Number: s.gid()}, uses.Going{}))...), nil
}

// usesAsPrimary returns a phrase like "the primary group of ada" for each user with the given primary gid. It skips the
// user named by leaver, and users that the plan so far removes or moves to another group.
func usesAsPrimary(w *port.World, all passwd.Lines, gid int, leaver string) (use []string) {
	for _, line := range all[passwd.PasswdFile] {
		if user := passwd.Field(line, 0); user != leaver && passwd.Number(line, passwd.PasswdGID) == gid && !leavesPrimary(w, user, gid) {
			use = append(use, "the primary group of "+user)
		}
	}
	return use
}

// leavesPrimary reports whether the plan so far removes a user, or gives it a primary group other than gid.
func leavesPrimary(w *port.World, user string, gid int) bool {
	s, ok := UserReconciler.Foreseen(w, user)
	isCertain := ok && !s.mayStay
	return isCertain && (!s.There || s.gid() != gid)
}

// leavesGroup reports whether the plan so far removes a user from a group.
func leavesGroup(w *port.World, user, group string) bool {
	s, ok := UserReconciler.Foreseen(w, user)
	return ok && !s.in(group)
}

// Show returns a group's fields for the JSON plan.
func (groups) Show(s groupState) map[string]any {
	if !s.There {
		return nil
	}
	v := map[string]any{"members": port.AnyList(passwd.Members(s.Line))}
	if gid := s.gid(); gid >= 0 {
		v["gid"] = gid
	}
	return v
}

// Capture records when a group is created, so that an undo can find the files that got its gid since.
func (groups) Capture(_ context.Context, _ *port.World, _ port.Store, m groupChange) error {
	if m.Step.Before == nil && !m.From.There && m.To.There {
		m.From.AbsentUntil = time.Now().UnixNano()
		m.Step.Inverse = host.Encode(m.From)
	}
	return nil
}

// Enact creates or removes a group with the host's tools, and then corrects its lines in the account files.
func (gs groups) Enact(ctx context.Context, w *port.World, store port.Store, m groupChange) error {
	name := m.Resource
	w.Forget()
	now, err := gs.Look(ctx, w, name)
	if err != nil {
		return err
	}
	merge := func(from, to groupState) error {
		return editFiles(ctx, w, store, m.Step, func(a passwd.Lines) {
			place := placesOf(to.Places)
			mergeLine(a, passwd.GroupFile, name, from.Line, to.Line, place(passwd.GroupFile))
			mergeLine(a, passwd.GshadowFile, name, from.Shadow, to.Shadow, place(passwd.GshadowFile))
		})
	}
	switch {
	case m.To.There && !now.There && !m.Reverse:
		if now.Shadow != m.From.Shadow { // an interrupted attempt left a line in gshadow
			if err := merge(m.To, m.From); err != nil {
				return err
			}
		}
		if err := groupadd(ctx, w, m.Glyph, m.To.Line); err != nil {
			return err
		}
	case !m.To.There && now.There:
		if now.gid() != m.From.gid() {
			return fmt.Errorf("remove the group %s: its gid is %d by now, not %d: %w", name, now.gid(), m.From.gid(), replace.ErrMoved)
		}
		if stays, err := keepGroupIfUsed(w, m, now); err != nil || stays {
			return err
		}
		if err := runTool(ctx, w, "groupdel", "--", name); err != nil {
			return fmt.Errorf("remove the group %s: %w", name, err)
		}
	}
	return merge(m.From, m.To)
}
