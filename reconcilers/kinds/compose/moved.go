package compose

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"golem/internal/phrases"
	"golem/reconcilers/port"
	"golem/reconcilers/system/servers"
)

// Compose gives a service with a new name new anonymous volumes. Only the scroll's author knows whether that service is an
// old one, and says so in movedArgument.
const movedArgument = "moved_services"

// planMovedServices gives each renamed service the anonymous volumes of its old name. It refuses a change that looks like a
// renaming, and would leave such a volume with its data behind.
func (t *turn) planMovedServices(m *model) error {
	if t.w.RollsBack {
		return nil
	}
	guessed := map[string]any{}
	var losses []string
	for _, old := range slices.Compact(slices.Sorted(slices.Values(slices.Concat(t.services(verbRemove), t.left.names())))) {
		if _, stays := t.To.Services[old]; stays {
			continue
		}
		was := t.From.Services[old]
		if !was.exists() {
			was = t.left.Services[old]
		}
		if next, isWritten := t.args.moved[old].(string); isWritten {
			if err := t.moveService(old, next, was); err != nil {
				return err
			}
			continue
		}
		next, target, err := t.guessSuccessor(m, was, slices.Concat(slices.Collect(maps.Values(t.args.moved)), slices.Collect(maps.Values(guessed))))
		if err != nil {
			return err
		}
		if next != "" {
			guessed[old], losses = next, append(losses, fmt.Sprintf("%s would start without the data that %s has in %s", next, old, target))
		}
	}
	if len(losses) > 0 {
		t.Harms = append(t.Harms, port.Harm{
			Argument: t.sourceAttr(), What: "a renamed service gets new anonymous volumes, so " + phrases.AndList(losses),
			Cures: []string{t.movedLine(guessed, true) + " # with the data", t.movedLine(guessed, false) + " # empty"},
		})
	}
	return nil
}

// isNewService reports whether the change creates the first containers of a service.
func (t *turn) isNewService(name string) bool {
	return t.creates(name) && !t.From.Services[name].exists() && !t.left.Services[name].exists()
}

func (t *turn) moveService(old, next string, was service) error {
	if next == "" {
		return nil
	}
	if !t.isNewService(next) || t.Actions[next].movedFrom != "" {
		return &port.AttrError{Attr: movedArgument, Summary: "Service cannot be moved", Err: phrases.WithHint(
			fmt.Sprintf("the project gets no new service %s that could take the place of %s", next, old),
			fmt.Sprintf(`name a new service of its own, or write %q = "" to leave its anonymous volumes behind`, old))}
	}
	a := t.act(next, verbStart, "it gets the anonymous volumes of "+old)
	a.earlier, a.movedFrom = was.Containers, old
	return nil
}

// guessSuccessor returns a new service that is like a removed one, and the path at which it would lack that one's data.
// It passes over the services in taken.
func (t *turn) guessSuccessor(m *model, was service, taken []any) (name, target string, _ error) {
	for _, name := range t.services() {
		if !t.isNewService(name) || slices.Contains(taken, any(name)) {
			continue
		}
		next := t.To.Services[name]
		isSameProgram := repositoryOf(next.Image) == repositoryOf(was.Image) || (next.Context != "" && next.Context == was.Context)
		for _, one := range was.first().Mounts {
			getsEmptyVolume := (isSameProgram || m.mountsAt(name, one.Target)) && !t.isCovered(name, one)
			if !one.IsWritable || !one.isAnonymous() || !getsEmptyVolume {
				continue
			}
			dir, err := t.hostPathOf(t.ctx, one)
			if err != nil {
				return "", "", err
			}
			if dir == "" {
				continue
			}
			isAboutToSave := was.has(statusUp) && servers.KeepsDataInMemory(was.Image)
			if names, err := t.w.Host.ReadDir(dir); err != nil || len(names) > 0 || isAboutToSave {
				return name, one.Target, nil
			}
		}
	}
	return "", "", nil
}

// repositoryOf returns an image's name without its tag and digest.
func repositoryOf(image string) string {
	image, _, _ = strings.Cut(image, "@")
	if at := strings.LastIndex(image, ":"); at > strings.LastIndex(image, "/") {
		return image[:at]
	}
	return image
}

// movedLine returns the argument with some more services. Without keepsData, those leave their volumes behind.
func (t *turn) movedLine(more map[string]any, keepsData bool) string {
	all := maps.Clone(more)
	for old := range all {
		if !keepsData {
			all[old] = ""
		}
	}
	maps.Copy(all, t.args.moved)
	var pairs []string
	for _, old := range slices.Sorted(maps.Keys(all)) {
		pairs = append(pairs, fmt.Sprintf("%q = %q", old, all[old]))
	}
	return movedArgument + " = { " + strings.Join(pairs, ", ") + " }"
}

// goesToOther reports whether the change gives an anonymous volume of one service to another.
func (c *change) goesToOther(name string, volume mount) bool {
	return slices.ContainsFunc(c.services(), func(other string) bool {
		return other != name && slices.ContainsFunc(c.Actions[other].earlier, func(k container) bool { return slices.Contains(k.Mounts, volume) })
	})
}
