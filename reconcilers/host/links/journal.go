package links

import (
	"encoding/json"
	"iter"
	"path"
	"slices"

	"golem/scrolls"
	"golem/state"
)

// IsDeclared reports whether one of a scroll's glyphs declares a link.
func (r Rule) IsDeclared(link Link, glyphs []*scrolls.Glyph) bool {
	return slices.ContainsFunc(glyphs, func(g *scrolls.Glyph) bool {
		if !link.hasTargetOf(g) {
			return false
		}
		declared, _ := g.Attrs["path"].(string)
		way, err := r.Trace(declared, false)
		return err == nil && way.Real == link.Path
	})
}

func (l Link) hasTargetOf(g *scrolls.Glyph) bool {
	return g != nil && g.Kind == "link" && g.Attrs["target"] == l.Target
}

// IsRecorded reports whether an applied glyph declares the link.
func (l Link) IsRecorded(records iter.Seq[*state.Record]) bool {
	for r := range records {
		for i := 0; r.Resource == l.Path && i < len(r.Layers); i++ {
			if l.hasTargetOf(r.Layers[i].Glyph) {
				return true
			}
		}
	}
	return false
}

// FollowedIn returns the paths that applied glyphs declare, and that led through a link.
func FollowedIn(records iter.Seq[*state.Record]) (all []Followed) {
	for r := range records {
		for _, layer := range r.Layers {
			if layer.Glyph == nil {
				continue
			}
			declared, _ := layer.Glyph.Attrs["path"].(string)
			f := Followed{declared, r.Resource}
			if r.Sort == "compose" {
				f = projectDir(r, layer.Glyph)
			}
			if path.IsAbs(f.Declared) && f.Declared != f.Real {
				all = append(all, f)
			}
		}
	}
	return all
}

func projectDir(r *state.Record, g *scrolls.Glyph) Followed {
	var project struct {
		Dir string `json:"Dir"`
	}
	_ = json.Unmarshal(r.After, &project) // the kind reports a damaged record
	declared, _ := g.Attrs["dir"].(string)
	return Followed{declared, project.Dir}
}
