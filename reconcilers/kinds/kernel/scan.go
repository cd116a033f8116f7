package kernel

import (
	"context"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/sysctl"
)

// InFile is a part of the port.ResourceType: the parameters that a file of sysctl.d sets, if golem can declare all of them.
func (p parameters) InFile(ctx context.Context, w *port.World, file string) []string {
	return inFile(w, file, "sysctl.d", func(line string) (string, bool) {
		name, _, _ := strings.Cut(line, "=")
		name = sysctl.Dotted(strings.TrimSpace(name))
		_, err := p.Adopt(ctx, w, name)
		return name, err == nil
	})
}

// InFile is a part of the port.ResourceType: the modules that a file of modules-load.d loads, if golem can declare all of them.
func (m modules) InFile(ctx context.Context, w *port.World, file string) []string {
	return inFile(w, file, "modules-load.d", func(line string) (string, bool) {
		_, err := m.Adopt(ctx, w, line)
		return line, err == nil
	})
}

// inFile calls declare for each setting in a file of a directory like sysctl.d, and returns the parameter or module names
// that it yields. It returns nil if declare rejects any line.
func inFile(w *port.World, file, kind string, declare func(line string) (id string, ok bool)) []string {
	if dir, _ := host.Split(file); !strings.HasSuffix(dir, "/"+kind) {
		return nil
	}
	var ids []string
	for line := range strings.Lines(port.ReadOrEmpty(w.Host, file)) {
		if line = strings.TrimSpace(line); line == "" || line[0] == '#' || line[0] == ';' {
			continue
		}
		id, ok := declare(line)
		if !ok {
			return nil
		}
		ids = append(ids, id)
	}
	return ids
}
