package compose

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

// A dockerVolume is a volume as docker has it.
type dockerVolume struct {
	Driver, Mountpoint string
	Options            map[string]string
}

// inspectVolume returns nil if docker has no such volume.
func (c client) inspectVolume(ctx context.Context, name string) (*dockerVolume, error) {
	var found []dockerVolume
	out, err := c.query(ctx, "volume", "inspect", name)
	if failed, ok := errors.AsType[*host.CommandError](err); ok && strings.Contains(strings.ToLower(failed.Message), "no such volume") {
		return nil, nil
	}
	if err == nil {
		err = json.Unmarshal([]byte(out), &found)
	}
	if err != nil || len(found) == 0 {
		return nil, host.Wrap(err, "inspect the volume", name)
	}
	return &found[0], nil
}

// storesAs reports whether the volume has the driver and the options of a definition.
func (v dockerVolume) storesAs(d definition) bool {
	options, _ := d["driver_opts"].(definition)
	isSameOption := func(has string, wanted any) bool { return has == fmt.Sprint(wanted) }
	return v.Driver == cmp.Or(port.Str(d, "driver"), "local") && maps.EqualFunc(v.Options, options, isSameOption)
}

// judgeVolumes refuses another driver or other options for an existing volume, because golem never recreates a volume. It warns of
// any changed definition, for a rollback and for labels.
func (t *turn) judgeVolumes(m *model) error {
	for _, key := range slices.Sorted(maps.Keys(m.Volumes)) {
		name := m.dockerName(m.Volumes, key)
		was, wanted := t.From.Volumes[name], t.To.Volumes[name]
		if was == "" || wanted == "" || was == wanted {
			continue
		}
		v, err := t.inspectVolume(t.ctx, name)
		if err != nil {
			return err
		}
		if v == nil {
			continue
		}
		if !v.storesAs(m.Volumes[key]) {
			t.Harms = append(t.Harms, port.Harm{
				Argument: t.sourceAttr(), What: "the volume " + name + " exists, so its new driver or options would have no effect",
				Cures: []string{"name: " + name + "_2 # a new, empty volume; copy the data yourself"}, Where: "in the compose file, for the volume " + key,
			})
		} else if m.Volumes[key]["labels"] == nil {
			continue
		}
		t.warn(t.sourceAttr(), "The volume %s exists, so its new definition has no effect. Give it another name, and copy its data.", name)
	}
	return nil
}
