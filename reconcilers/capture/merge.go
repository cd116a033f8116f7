package capture

import (
	"bytes"
	"io"
	"slices"
	"strings"

	"github.com/aymanbagabas/go-udiff"

	"golem/reconcilers/host"
	"golem/reconcilers/internal/passwd"
	"golem/reconcilers/swap"
)

// maxText is the largest text whose changes are told apart from others'.
const maxText = 4 << 20

// IsText says whether a change is one of a text that was there before: others may add to it, too.
func (p *Path) IsText() bool {
	return p.Before.Type == host.File && p.After.Type == host.File && p.Before.Hash != p.After.Hash && p.Before.Size <= maxText && p.After.Size <= maxText
}

// merge takes what a command changed off a text that others changed since. It says false where the two cannot be told
// apart.
func merge(h *host.Host, blobs host.Blobs, p *Path, now host.Node) (host.Node, bool) {
	if !p.IsText() || now.Type != host.File || now.Size > maxText || p.After.Blob == "" || p.Before.Blob == "" {
		return now, false
	}
	before, ok1 := readAll(swap.Open(host.Node{Blob: p.Before.Blob}, blobs))
	after, ok2 := readAll(swap.Open(host.Node{Blob: p.After.Blob}, blobs))
	f, err := h.OpenAt(string(p.Path))
	if err != nil || !ok1 || !ok2 {
		return now, false
	}
	is, ok := readAll(f, nil)
	if !ok {
		return now, false
	}
	members := string(p.Path) == passwd.GroupFile || string(p.Path) == passwd.GshadowFile
	text, ok := mergeText(before, after, is, members)
	if !ok {
		return now, false
	}
	to := host.WithContent(now, text)
	if host.MetaDiffers(now, withoutTime(p.After)) == "" {
		to = host.WithContent(p.Before, text)
	}
	to.Mtime, to.Links, to.Mount, to.Src = 0, 0, false, nil
	return to, true
}

func readAll(r io.ReadCloser, err error) ([]byte, bool) {
	if err != nil {
		return nil, false
	}
	defer r.Close()
	data, err := io.ReadAll(io.LimitReader(r, maxText+1))
	return data, err == nil && len(data) <= maxText
}

// mergeText undoes a change from before to after in a text that went on from after. It compares lines. members says
// that lines end in lists of users, which several can change.
func mergeText(before, after, now []byte, members bool) ([]byte, bool) {
	if bytes.IndexByte(after, 0) >= 0 || bytes.IndexByte(now, 0) >= 0 || bytes.IndexByte(before, 0) >= 0 {
		return nil, false
	}
	ways := []func(a, b string) []udiff.Edit{udiff.Lines}
	if members {
		ways = append(ways, udiff.Strings)
	}
	for _, compare := range ways {
		ours, theirs := compare(string(after), string(before)), compare(string(after), string(now))
		if !slices.ContainsFunc(ours, func(e udiff.Edit) bool { return e.New != "" }) {
			theirs = parted(theirs) // what is only added goes, whatever stands in its place by now
		}
		edits, ok := udiff.Merge(ours, theirs)
		if !ok {
			continue
		}
		text, err := udiff.Apply(string(after), edits)
		if err == nil && members {
			text = strings.NewReplacer(":,", ":", ",,", ",", ",\n", "\n").Replace(text)
		}
		if err == nil {
			return []byte(text), true
		}
	}
	return nil, false
}

// parted returns edits with each replacement as two: what it takes away, and what it adds.
func parted(edits []udiff.Edit) []udiff.Edit {
	var all []udiff.Edit
	for _, e := range edits {
		if e.Start < e.End && e.New != "" {
			all = append(all, udiff.Edit{Start: e.Start, End: e.End})
			e.Start = e.End
		}
		all = append(all, e)
	}
	return all
}
