package links

import (
	"cmp"
	"encoding/json"
	"io"
	"iter"
	"path"
	"slices"

	"golem/reconcilers/host"
	"golem/state"
)

// isSystems reports whether a directory is one of the system's own. A container that may write to one is as good as root, and
// the links there are the system's.
func isSystems(dir string) bool {
	isKernels := host.IsKernels(dir) && !host.Beneath(dir, "/dev/shm")
	return isKernels || (host.Protected[dir] && !slices.Contains([]string{"/srv", "/opt", "/mnt", "/media"}, dir))
}

// volumesAround returns the directories above a path that are volumes of docker or podman.
func volumesAround(file string) (volumes []string) {
	for _, dir := range host.Ancestors(file) {
		if path.Base(dir) == "_data" && path.Base(path.Dir(path.Dir(dir))) == "volumes" {
			volumes = append(volumes, dir)
		}
	}
	return volumes
}

// WritableMounts returns the real paths that containers may write to through bind mounts. The journal knows them for golem's
// containers, even after somebody has removed those. The engines' own files know them for all others, also the stopped ones.
// Reading those files starts no daemon.
func WritableMounts(h *host.Host, paths Looker, records iter.Seq[*state.Record]) (mounts []string) {
	dirs := h.NewDirs()
	defer dirs.Close()
	engines := engineFiles{Rule{Host: h, Paths: dirs}}
	sources := slices.Concat(engines.dockerMounts(), engines.podmanMounts())
	for r := range records {
		sources = append(sources, recordedMounts(r)...)
	}
	for _, source := range slices.Compact(slices.Sorted(slices.Values(sources))) {
		if !path.IsAbs(source) {
			continue
		}
		mounts = append(mounts, path.Clean(source))
		if way, err := (Rule{Host: h, Paths: paths}).Trace(source, true); err == nil {
			mounts = append(mounts, way.Real)
		}
	}
	return slices.DeleteFunc(slices.Compact(slices.Sorted(slices.Values(mounts))), isSystems)
}

// recordedMounts returns the sources of the writable bind mounts in the record of a compose project or a container.
func recordedMounts(r *state.Record) (sources []string) {
	switch r.Sort {
	case "container":
		for _, layer := range r.Layers {
			if layer.Glyph == nil {
				continue
			}
			mounts, _ := layer.Glyph.Attrs["mounts"].([]any)
			for _, one := range mounts {
				mount, _ := one.(map[string]any)
				if source, isBind := mount["source"].(string); isBind && mount["read_only"] != true {
					sources = append(sources, source)
				}
			}
		}
	case "compose":
		var project struct {
			Services map[string]struct{ Writes []string }
		}
		_ = json.Unmarshal(r.After, &project) // the kind reports a damaged record
		for _, service := range project.Services {
			sources = append(sources, service.Writes...)
		}
	}
	return sources
}

// engineFiles reads the files in which docker and podman describe their containers. A file that is missing or closed to this
// user describes none: only root changes a host.
type engineFiles struct{ Rule }

func (e engineFiles) dockerMounts() (sources []string) {
	var daemon struct {
		DataRoot string `json:"data-root"`
	}
	e.read("/etc/docker/daemon.json", &daemon)
	for _, dir := range e.list(cmp.Or(daemon.DataRoot, "/var/lib/docker") + "/containers") {
		var config struct {
			MountPoints map[string]struct {
				Source string
				RW     bool
			}
		}
		e.read(dir+"/config.v2.json", &config)
		for _, mount := range config.MountPoints {
			if mount.RW {
				sources = append(sources, mount.Source)
			}
		}
	}
	return sources
}

func (e engineFiles) podmanMounts() (sources []string) {
	const storage = "/var/lib/containers/storage"
	for _, dir := range slices.Concat(e.list(storage+"/overlay-containers"), e.list(storage+"/vfs-containers")) {
		var spec struct {
			Mounts []struct {
				Source  string
				Options []string
			}
		}
		e.read(dir+"/userdata/config.json", &spec)
		for _, mount := range spec.Mounts {
			if !slices.Contains(mount.Options, "ro") {
				sources = append(sources, mount.Source)
			}
		}
	}
	return sources
}

// list returns the real paths of a directory's entries.
func (e engineFiles) list(dir string) (entries []string) {
	way, err := e.Trace(dir, true)
	if err != nil {
		return nil
	}
	names, _ := e.Host.ReadDir(way.Real)
	for _, name := range names {
		entries = append(entries, path.Join(way.Real, name))
	}
	return entries
}

func (e engineFiles) read(file string, into any) {
	const maxSize = 16 << 20
	way, err := e.Trace(file, true)
	if err != nil {
		return
	}
	if n, err := e.Paths.Look(way.Real); err != nil || n.Type != host.File {
		return
	}
	f, err := e.Host.OpenAt(way.Real)
	if err != nil {
		return
	}
	defer f.Close()
	_ = json.NewDecoder(io.LimitReader(f, maxSize)).Decode(into) // the engine cannot start a container whose file is damaged
}
