package compose

import (
	"encoding/json"
	"fmt"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

// Before compose 1.29 recreates a container, it looks for the old image's volumes in the field ContainerConfig. Only the
// classic builder fills that field, and docker 26 no longer has it.

// A containerConfig is that field of an image.
type containerConfig struct{ Volumes map[string]any }

// checkVersion1 refuses a change at which compose 1.29 would crash, and warns of the anonymous volumes that it would drop.
func (t *turn) checkVersion1(m *model) error {
	for _, name := range t.services() {
		image := t.From.Services[name].first().ImageID
		if a := t.Actions[name]; a.movedFrom != "" { // reattachVolumes creates its predecessor from the new image
			image = a.ImageID
		}
		if !m.isVersion1() || image == "" || !t.creates(name) {
			continue
		}
		config, err := t.containerConfigOf(image)
		if err != nil {
			return host.Wrap(err, "inspect the image of", name)
		}
		if config == nil {
			return &port.AttrError{Attr: t.sourceAttr(), Summary: "Compose is too old for this docker", Err: phrases.WithHint(
				fmt.Sprintf("compose 1.29 would stop the service %s, and then fail to create it again", name),
				`install compose 2: on Ubuntu, declare apt "docker-compose-v2" above the project, and apply that first with --target`)}
		}
		t.warnOfDroppedVolumes(m, name, config)
	}
	return nil
}

// containerConfigOf returns nil if docker does not have the field.
func (t *turn) containerConfigOf(image string) (*containerConfig, error) {
	out, err := t.query(t.ctx, "image", "inspect", image)
	if err != nil {
		return nil, err
	}
	var found [1]struct{ ContainerConfig *containerConfig }
	err = json.Unmarshal([]byte(out), &found)
	return found[0].ContainerConfig, err
}

func (t *turn) warnOfDroppedVolumes(m *model, service string, config *containerConfig) {
	for _, v := range t.anonymousVolumes() {
		if _, isPassedOn := config.Volumes[v.Target]; v.service == service && !isPassedOn && !m.mountsAt(service, v.Target) {
			t.chooser.irreversible = append(t.chooser.irreversible, fmt.Sprintf(
				"compose 1.29 replaces %s with an empty one, also in a rollback; copy its files into a named volume, and mount that at %s", v, v.Target))
		}
	}
}
