package file

import (
	"context"
	"encoding/base64"
	"fmt"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/passwd"
	"golem/scrolls"
)

// Adopt is a part of the port.ResourceType.
func (Reconciler) Adopt(ctx context.Context, w *port.World, kind, id string) (scrolls.Attrs, error) {
	look := map[string]func(context.Context, *port.World, string) (scrolls.Attrs, error){
		"file": adoptFile, "directory": adoptDirectory, "link": adoptLink, "line": adoptLine, "region": adoptRegion, "entry": adoptEntry,
		"fstab": func(_ context.Context, w *port.World, target string) (scrolls.Attrs, error) {
			return ReadFstab(w, target)
		},
	}[kind]
	return look(ctx, w, id)
}

// observeType reads the node at p, with its content if that has at most the given size. It fails unless the node has
// type typ.
func observeType(w *port.World, p string, typ host.Type, most int64) (host.Node, error) {
	if err := port.RefuseFirst(host.CheckPath("path", p)); err != nil {
		return host.Node{}, err
	}
	n, err := w.Host.Observe(w.Dirs, p, most)
	switch {
	case err != nil || n.Type == typ:
		return n, err
	case n.Type == host.Absent:
		return n, port.Refuse("there is nothing")
	}
	return n, port.Refuse("%s is there", n.Type.Noun())
}

// withOwner adds the mode, owner and group of n to the arguments a.
func withOwner(w *port.World, a scrolls.Attrs, n host.Node) scrolls.Attrs {
	a["mode"] = fmt.Sprintf("%04o", n.Mode)
	a["owner"], a["group"] = w.Host.UserName(n.UID), w.Host.GroupName(n.GID)
	return a
}

// adoptFile returns the arguments that declare an existing file with its content. It marks the file as sensitive unless
// it is world-readable, and refuses the shadow files.
func adoptFile(_ context.Context, w *port.World, p string) (scrolls.Attrs, error) {
	const maxSize = 1 << 20
	if base := strings.TrimSuffix(p, "-"); base == passwd.ShadowFile || base == passwd.GshadowFile {
		return nil, port.Refuse("passwords stand in it; adopt the users and groups, one by one")
	}
	n, err := observeType(w, p, host.File, maxSize)
	if err != nil {
		return nil, err
	}
	if n.Size > maxSize {
		return nil, port.Refuse("it is larger than 1 MiB; copy it beside the scroll, and declare it with source")
	}
	a := scrolls.Attrs{"path": p}
	// HCL reads "$${" and "%%{" as escape sequences.
	if text := string(n.Data); scrolls.Spellable(text) && !strings.Contains(text, "$${") && !strings.Contains(text, "%%{") {
		a["content"] = text
	} else {
		a["content_base64"] = base64.StdEncoding.EncodeToString(n.Data)
	}
	if n.Mode&0o004 == 0 {
		a["sensitive"] = true
	}
	return withOwner(w, a, n), nil
}

func adoptDirectory(_ context.Context, w *port.World, p string) (scrolls.Attrs, error) {
	n, err := observeType(w, p, host.Dir, 0)
	return withOwner(w, scrolls.Attrs{"path": p}, n), err
}

func adoptLink(_ context.Context, w *port.World, p string) (scrolls.Attrs, error) {
	n, err := observeType(w, p, host.Link, 0)
	return scrolls.Attrs{"path": p, "target": string(n.Target)}, err
}
