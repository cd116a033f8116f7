package file

import (
	"slices"
	"strings"
	"unicode/utf8"

	"golem/reconcilers/host"
	"golem/scrolls"
)

// A nodeView is a file, directory or link in the plan's JSON. The fields must stay in alphabetical order, because saved
// plans store a hash of the JSON.
type nodeView struct {
	Group  string `json:"group,omitempty"`
	Mode   string `json:"mode,omitempty"`
	Owner  string `json:"owner,omitempty"`
	SHA256 string `json:"sha256,omitempty"`
	Size   *int64 `json:"size,omitempty"`
	*linkView
	Type host.Type `json:"type"`
}

// A linkView is a link's target in the plan's JSON. Bytes is set if the target is not valid UTF-8.
type linkView struct {
	Target string `json:"target"`
	Bytes  []byte `json:"target_b64,omitempty"`
}

// view returns n as a *nodeView, or nil if the plan is not displayed.
func (d *describer) view(n host.Node) any {
	if d.NoDiff {
		return nil
	}
	v := &nodeView{Type: n.Type}
	if n.Type == host.Absent {
		return v
	}
	if n.UID != host.Any {
		v.Owner = d.w.Host.UserName(n.UID)
	}
	if n.GID != host.Any {
		v.Group = d.w.Host.GroupName(n.GID)
	}
	switch n.Type {
	case host.Link:
		v.linkView = &linkView{Target: strings.ToValidUTF8(string(n.Target), "\uFFFD")}
		if !utf8.ValidString(string(n.Target)) {
			v.Bytes = []byte(n.Target)
		}
	case host.File:
		v.SHA256 = n.Hash
		if n.Size != unknownSize {
			v.Size = new(n.Size)
		}
	}
	if n.Type != host.Link && n.Mode != host.Any {
		v.Mode = host.ModeText(n.Mode)
	}
	return v
}

// hide clears the fields that reveal the content, and the fields whose arguments are sensitive in g.
func (v *nodeView) hide(g *scrolls.Glyph) {
	v.SHA256, v.Size, v.linkView = "", nil, nil
	for attr, field := range map[string]*string{"mode": &v.Mode, "owner": &v.Owner, "group": &v.Group} {
		if slices.Contains(g.Secret, attr) {
			*field = ""
		}
	}
}

// pathView returns an edit's representation in the plan's JSON: the file's path, plus its bytes if it is not valid UTF-8.
func (d *describer) pathView() map[string]any {
	v := map[string]any{"path": strings.ToValidUTF8(d.Resource, "\uFFFD")}
	if !utf8.ValidString(d.Resource) {
		v["path_b64"] = []byte(d.Resource)
	}
	return v
}
