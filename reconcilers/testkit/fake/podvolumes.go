package fake

import (
	"maps"
	"path"
	"slices"
	"strings"
)

// EmptyVolumeDir is the mount point of every volume without Engine.Rows. A host must have this directory. The other volumes
// have its parent, which is therefore not empty.
const EmptyVolumeDir = "/volumes/empty"

// makeVolumes creates a new container's missing volumes. The volume at /data is anonymous if the image asks for it, or if it
// has a generated name.
func (r *podRun) makeVolumes(c *Container, i *Image) {
	hasData := false
	for _, m := range slices.Clone(c.Mounts) {
		options := pairs(strings.Split(m, ","), "=")
		volume := options["source"]
		hasData = hasData || options["target"] == "/data"
		if options["type"] != "volume" {
			continue
		}
		isGenerated := len(volume) == 64
		if r.e.Volumes[volume] = isGenerated; isGenerated && options["target"] == "/data" {
			c.Anonymous, c.Mounts = volume, except(c.Mounts, m)
		}
	}
	if i.Volume && !hasData {
		c.Anonymous = r.id()
		r.e.Volumes[c.Anonymous] = true
	}
}

func (c *Container) mounts(volume string) bool {
	return slices.ContainsFunc(c.mounted(), func(m map[string]any) bool { return m["Name"] == volume })
}

func (r *podRun) isMounted(volume string) bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(r.e.Containers)), func(c *Container) bool { return c.mounts(volume) })
}

func (r *podRun) mountpoint(volume string) (string, error) {
	if _, exists := r.e.Volumes[volume]; !exists {
		return "", podError("no such volume " + volume)
	}
	if r.e.Rows[volume] != "" {
		return path.Dir(EmptyVolumeDir) + "\n", nil
	}
	return EmptyVolumeDir + "\n", nil
}

func (r *podRun) removeVolume(volume string) error {
	if _, err := r.mountpoint(volume); err != nil {
		return err
	}
	if r.isMounted(volume) {
		return podError("volume " + volume + " is being used")
	}
	delete(r.e.Volumes, volume)
	delete(r.e.Rows, volume)
	return nil
}
