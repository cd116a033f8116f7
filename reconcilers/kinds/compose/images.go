package compose

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"golem/reconcilers/port"
	"golem/reconcilers/system/images"
	"golem/state"
)

// An imageChooser decides which image each service gets.
type imageChooser struct {
	client
	*change
	ctx  context.Context
	left *project // after the last apply
	// irreversible describes the earlier images that a rollback cannot bring back.
	irreversible []string
}

// A past holds the earlier state of services and image tags that a rollback returns to. It omits those that have not
// changed since.
type past struct {
	services map[string]pastService
	tags     map[string]string // image ids by name
}

type pastService struct {
	containers  []container
	image       images.Image
	wasReplaced bool // a step created or removed its containers
}

// undoneActions reads from the journal the earlier state of services and tags that a rollback must restore. Outside a
// rollback, the result is empty.
func (c *imageChooser) undoneActions() (past, error) {
	p := past{services: map[string]pastService{}, tags: map[string]string{}}
	for _, s := range slices.Backward(c.w.StepsSince(Sort, c.name)) { // so that the oldest step wins
		if len(s.Inverse) == 0 {
			continue
		}
		done, err := changeOf(s)
		if err != nil {
			return p, err
		}
		if s.Status != state.Done {
			p.addUndone(done)
			continue
		}
		for name, a := range done.Actions {
			was := p.services[name]
			if a.Replaced.ID != "" {
				was.containers, was.image = done.From.Services[name].Containers, a.Replaced
			}
			was.wasReplaced = was.wasReplaced || done.creates(name) || a.Verb == verbRemove
			p.services[name] = was
		}
		for name, tag := range done.Tags {
			if tag.Before != tag.After {
				p.tags[name] = tag.Before
			}
		}
	}
	return p, nil
}

// addUndone adds the earlier images of the services that had no container before an undone step. The undo has created none,
// and their tags may still name the images that failed.
func (p past) addUndone(undone *change) {
	for name, a := range undone.Actions {
		if was := p.services[name]; a.Replaced.ID != "" && !undone.From.Services[name].exists() {
			was.image = a.Replaced
			p.services[name] = was
		}
	}
}

// planImageChanges recreates the services whose tag stays, but whose image changes: by a rollback, or by --pull.
func (c *imageChooser) planImageChanges(m *model) error {
	past, err := c.undoneActions()
	if err != nil {
		return err
	}
	for _, name := range c.To.names() {
		s, running := c.To.Services[name], c.From.Services[name].first().ImageID
		if earlier := past.services[name].image.ID; earlier != "" && earlier != running {
			c.act(name, verbRecreate, "back to the image "+images.ShortID(earlier))
		}
		if s.Context != "" || m.Services[name]["pull_policy"] == "never" {
			continue
		}
		newest, err := c.images().Newest(c.ctx, s.Image, s.Platform)
		if err != nil {
			return &port.UnavailableError{Err: err}
		}
		if newest.ID != "" && newest.ID != running {
			c.act(name, verbRecreate, "a new image of "+s.Image+": "+imageChange(running, newest.ID)).ImageID = newest.ID
		}
	}
	return nil
}

// planImages chooses the image for each service that gets new containers, and records the images that the step replaces.
func (c *imageChooser) planImages() error {
	past, err := c.undoneActions()
	if err != nil {
		return err
	}
	c.Tags = map[string]tagState{}
	for _, name := range c.services() {
		a := c.Actions[name]
		replaced := cmp.Or(c.From.Services[name].first().ImageID, c.left.Services[name].first().ImageID)
		if replaced != "" && (c.creates(name) || a.Verb == verbRemove) {
			if a.Replaced, err = c.inspectImage(c.ctx, replaced); err != nil {
				return err
			}
		}
		if !c.creates(name) {
			continue
		}
		if !c.From.Services[name].exists() {
			a.earlier = c.left.Services[name].Containers // after `docker rm`, its anonymous volumes are still there
		}
		if err := cmp.Or(c.chooseImage(name, past), c.findHookImages(name)); err != nil {
			return err
		}
	}
	for _, name := range c.services() {
		if image := c.To.Services[name].Image; c.builderOf(image) != "" {
			c.Actions[name].ImageID, c.Actions[name].Pull, c.Tags[image] = "", "", tagState{Before: c.Tags[image].Before}
		}
	}
	return c.addReplacedTags()
}

// findHookImages plans to pull the missing images of a service's hooks. Compose would pull none, because golem forbids pulls
// once a container has stopped.
func (c *imageChooser) findHookImages(name string) error {
	for _, image := range c.To.Services[name].HookImages {
		present, err := c.inspectImage(c.ctx, image)
		if err != nil {
			return err
		}
		if present.ID == "" {
			c.Actions[name].HookPulls = append(c.Actions[name].HookPulls, image)
		}
	}
	return nil
}

// addReplacedTags saves the current image id of each tag that a replaced container uses. An undo briefly points the tag
// at the old image to recreate the container, and then resets it to the saved id.
func (c *imageChooser) addReplacedTags() error {
	for _, name := range c.services(verbRecreate, verbRemove) {
		image := c.From.Services[name].Image
		if _, isPlanned := c.Tags[image]; isPlanned || !canBeTagged(image) {
			continue
		}
		present, err := c.inspectImage(c.ctx, image)
		if err != nil {
			return err
		}
		c.Tags[image] = tagState{Before: present.ID, After: present.ID}
	}
	return nil
}

// canBeTagged reports whether an image's name is a tag, and has no digest.
func canBeTagged(image string) bool { return image != "" && !strings.Contains(image, "sha256:") }

func (c *imageChooser) chooseImage(name string, past past) error {
	a, s, now := c.Actions[name], c.To.Services[name], c.From.Services[name]
	present, err := c.inspectImage(c.ctx, s.Image)
	if err != nil {
		return err
	}
	isRestored, err := c.restoreImage(name, past.services[name])
	if err != nil {
		return err
	}
	tag := tagState{Before: present.ID, After: present.ID}
	hasCurrentBuild := !a.Build && present.ID != "" && now.Image == s.Image
	switch {
	case isRestored:
		tag.After = cmp.Or(past.tags[s.Image], present.ID, a.ImageID)
	case a.ImageID != "": // --pull has already chosen the image
		tag.After = a.ImageID
	case s.Context != "" && !hasCurrentBuild:
		a.Build = true
	case present.ID == "":
		a.Pull = s.Image
	default:
		a.ImageID = cmp.Or(past.tags[s.Image], present.ID)
		if now.Image == s.Image && a.ImageID != a.Replaced.ID {
			a.reasons = append(a.reasons, "it also takes the present image of "+s.Image+": "+imageChange(a.Replaced.ID, a.ImageID))
		}
	}
	if _, isPlanned := c.Tags[s.Image]; canBeTagged(s.Image) && (!isPlanned || tag.Before != tag.After) {
		c.Tags[s.Image] = tag
	}
	return nil
}

// restoreImage plans, for a rollback, to give a service its earlier image and anonymous volumes. It reports whether that
// image is still on the host, or has a digest by which to pull it.
func (c *imageChooser) restoreImage(name string, was pastService) (bool, error) {
	if was.image.ID == "" {
		return false, nil
	}
	a := c.Actions[name]
	held, err := c.inspectImage(c.ctx, was.image.ID)
	if err != nil {
		return false, err
	}
	if len(was.containers) > 0 {
		a.earlier = was.containers
	}
	switch short := images.ShortID(was.image.ID); {
	case held.ID != "":
	case was.image.Digest != "":
		a.Pull, a.reasons = was.image.Digest, append(a.reasons, "the image "+short+" is gone from this host, so the rollback needs the registry")
	default:
		a.reasons = slices.DeleteFunc(a.reasons, func(reason string) bool { return strings.HasSuffix(reason, short) })
		a.reasons = append(a.reasons, "its earlier image is gone")
		c.irreversible = append(c.irreversible, fmt.Sprintf("%s cannot get its earlier image back: %s is gone, and came from no registry", name, short))
		return false, nil
	}
	a.ImageID, a.Build = was.image.ID, false
	return true, nil
}

// inspectImage asks docker about an image, and caches the answer for the rest of the plan.
func (c client) inspectImage(ctx context.Context, name string) (images.Image, error) {
	known := port.Remember(c.w, "compose images", func() map[string]images.Image { return map[string]images.Image{} })
	if image, isKnown := known[name]; isKnown {
		return image, nil
	}
	image, err := c.images().Inspect(ctx, name)
	if err == nil {
		known[name], known[image.ID] = image, image
	}
	return image, err
}

func imageChange(from, to string) string {
	return cmp.Or(images.ShortID(from), "none") + " → " + images.ShortID(to)
}
