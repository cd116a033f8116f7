package mount

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"golem/internal/pattern"
	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/kinds/file"
	"golem/reconcilers/kit/place"
	"golem/reconcilers/kit/programs"
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
	"golem/reconcilers/system/devices"
	"golem/scrolls"
)

// SwapKind defines the scroll's `swap` block, which activates a swap file or device now and at boot.
var SwapKind = port.Kind{
	Sort:  "swap",
	Keeps: func(g *scrolls.Glyph) []string { return []string{swapArgumentsOf(g.Attrs).path} },
	Writes: func(g *scrolls.Glyph) []string {
		args := swapArgumentsOf(g.Attrs)
		if args.size == "" {
			return nil
		}
		return []string{args.path}
	},
	Kind: scrolls.Kind{
		Name: "swap", Version: 1, LabelAttr: "path",
		Doc: "Swap space that is in use: now, and at boot. With a `size`, golem makes a file for it. golem declares its line in " +
			"`/etc/fstab`, which stands in the plan as a `fstab`. In a file tree, golem writes only the line. When you remove the " +
			"glyph from the scroll, golem takes the space out of use, and removes the file that it made.",
		Attrs: []scrolls.Attr{
			{Name: "path", Type: cty.String, Doc: "The absolute path of the file or device. Defaults to the label."},
			{Name: "size", Type: cty.String, Default: "none: it must be there", Doc: "The size of the file to make, like `2G` or `512M`."},
			{Name: "options", Type: cty.String, Exposed: scrolls.InArguments, Default: "`sw`", Doc: "The options, like `pri=10,discard`."},
		},
		Identity: func(a scrolls.Attrs) []string { return []string{swapArgumentsOf(a).path} },
		Check: func(a scrolls.Attrs) []scrolls.Problem {
			args := swapArgumentsOf(a)
			problems := append(checkDevice(args.path), file.FstabKind.Check(tableOf(a))...)
			if args.hasSize && sizeOf(args.size) < 1<<20 {
				problems = append(problems, scrolls.Problem{
					Attr: "size", Summary: "Not a size",
					Detail: fmt.Sprintf("%q is no size of at least a megabyte, like \"2G\" or \"512M\".", args.size),
				})
			}
			return problems
		},
		Canonical: func(a scrolls.Attrs) scrolls.Attrs {
			c := port.Without(a, "size")
			if size := swapArgumentsOf(a).size; size != "" {
				c["bytes"] = strconv.FormatInt(sizeOf(size), 10)
			}
			return c
		},
		Brings: func(a scrolls.Attrs) []scrolls.Brought {
			return []scrolls.Brought{{Kind: file.FstabKind.Name, Attrs: tableOf(a)}}
		},
	},
	Traits: swapTraits,
}

// swapArguments are the arguments of a swap glyph.
type swapArguments struct {
	path, size, options string
	hasSize             bool // the size argument is set, even if to ""
}

func swapArgumentsOf(a scrolls.Attrs) swapArguments {
	args := swapArguments{path: port.Str(a, "path"), options: port.Str(a, "options")}
	args.size, args.hasSize = a["size"].(string)
	return args
}

// checkDevice validates the path of a swap file, and accepts any path below /dev.
func checkDevice(p string) []scrolls.Problem {
	if strings.HasPrefix(p, "/dev/") {
		return nil
	}
	return host.CheckPath("path", p)
}

// tableOf returns the attributes of the fstab glyph that a swap glyph generates.
func tableOf(a scrolls.Attrs) scrolls.Attrs {
	args := swapArgumentsOf(a)
	t := scrolls.Attrs{"target": args.path, "type": "swap"}
	if args.options != "" {
		t["options"] = args.options
	}
	return t
}

var sizeText = pattern.Of(`^([1-9][0-9]{0,5})([MG])$`)

// sizeOf converts a size like "2G" to bytes. It returns 0 for invalid input.
func sizeOf(text string) int64 {
	m := sizeText().FindStringSubmatch(text)
	if m == nil {
		return 0
	}
	n, _ := strconv.ParseInt(m[1], 10, 64) // at most six digits
	return n << map[string]int{"M": 20, "G": 30}[m[2]]
}

// sizeName is the inverse of sizeOf.
func sizeName(size int64) string {
	if size%(1<<30) == 0 {
		return fmt.Sprint(size>>30, "G")
	}
	return fmt.Sprint(size>>20, "M")
}

// SwapReconciler manages swap space.
var SwapReconciler = single.New[Swap](&SwapKind, swaps{})

// A Swap is the state of a swap file or device. The journal stores it.
type Swap struct {
	Size int64 `json:"size,omitempty"` // the swap file's size in bytes
	Used bool  `json:"used,omitempty"`
	// Priority is "" if the kernel chose it.
	Priority string `json:"priority,omitempty"`

	other string // describes a directory or non-swap file at the path
}

// swaps implements single.Resource: it creates and removes swap files, and runs swapon and swapoff.
type swaps struct{ single.NoPreload }

func (swaps) Name(g *scrolls.Glyph) string { return swapArgumentsOf(g.Attrs).path }

func (swaps) Look(_ context.Context, w *port.World, file string) (Swap, error) {
	n, err := w.Look(file)
	if err != nil {
		return Swap{}, err
	}
	now := Swap{}
	if area, isUsed := readSwapAreas(w.Host)[devices.Resolve(w, file)]; isUsed && w.Host.IsUp() {
		now = Swap{Used: true, Priority: area.priority}
	}
	switch n.Type {
	case host.File:
		now.Size = n.Size
		if !hasSwap(w.Host, file) {
			now.Size, now.other = 0, "a file without swap space in it"
		}
	case host.Dir:
		now.other = "a directory"
	}
	return now, nil
}

// hasSwap reports whether a file has the signature that mkswap(8) writes.
func hasSwap(h *host.Host, file string) bool {
	f, err := h.OpenAt(file)
	if err != nil {
		return false
	}
	defer f.Close()
	const signature = "SWAPSPACE2"
	end := make([]byte, len(signature))
	_, err = f.ReadAt(end, int64(os.Getpagesize()-len(signature)))
	return err == nil && string(end) == signature
}

func (swaps) Show(s Swap) map[string]any {
	if !s.Used && s.Size == 0 {
		return nil
	}
	shown := map[string]any{"size": s.Size, "used": s.Used}
	if s.Priority != "" {
		shown["priority"] = s.Priority
	}
	return shown
}

func (swaps) Want(_ context.Context, w *port.World, v single.View[Swap]) (single.Target[Swap], error) {
	t := single.Target[Swap]{To: v.Now, Effect: port.EffectWrite, Reason: "already in use", Touches: []string{v.Resource}, SawBeyond: true}
	if !w.Host.IsUp() {
		t.Reason = "used at boot"
		if swapArgumentsOf(v.Glyph.Attrs).size != "" && v.Now.Size == 0 {
			t.Reason = "the first apply after the boot makes its file"
		}
		return t, nil
	}
	if isUsedByOtherLine(w, v) {
		t.Found = &v.Now
	}
	size := swapArgumentsOf(v.Glyph.Attrs).size
	if v.Now.other != "" {
		return t, refusal("path", "Path or name is already in use", "%s is %s. Move it away first", host.Quoted(v.Resource), v.Now.other)
	}
	if err := checkMaySwap(w, v.Now); err != nil {
		return t, err
	}
	t.To.Used = true
	if !v.Now.Used {
		t.Reason = "put to use"
	}
	if size == "" && devices.Missing(w, v.Resource) {
		t.Unknown = &port.Unknown{
			Subject: "device", From: func(earlier *port.Turn) bool { return mayMakeDevice(earlier) || mayBringFile(earlier, v.Resource) },
			Err: &port.UnavailableError{Err: refusal("path", "Swap device or file does not exist",
				"there is no %s on this host. To have golem make a file, write its size", host.Quoted(v.Resource))},
		}
	}
	wantSwapOptions(v, &t)
	if size != "" && v.Now.Size != sizeOf(size) {
		if v.Now.Size > 0 && (v.First() || v.Found.Size == v.Now.Size) {
			return t, refusal("size", "Path or name is already in use",
				"%s has swap space of %s that golem did not make. Leave out the size to use it", host.Quoted(v.Resource), phrases.BytesText(v.Now.Size))
		}
		t.To.Size, t.Reason = sizeOf(size), size+", made and put to use"
		if v.Now.Size > 0 {
			t.Reason = fmt.Sprintf("%s → %s", sizeName(v.Now.Size), size)
		}
	}
	return t, nil
}

// mayBringFile reports whether an earlier planned change manages file or one of its parents, and so may create it.
func mayBringFile(earlier *port.Turn, file string) bool {
	return earlier.Resource == file || host.Beneath(file, earlier.Resource)
}

func (swaps) Undeclare(_ context.Context, w *port.World, v single.View[Swap]) (single.Target[Swap], error) {
	if !w.Host.IsUp() {
		return undeclareSwapAtBoot(v), nil
	}
	if layer := v.OnlyLayer(); layer != nil && !layer.Changed && !isUsedByOwnLine(w, v) {
		return single.Target[Swap]{Forget: true, Reason: "it was in use before golem; left as it is"}, nil
	}
	if v.Found.Used && v.Found.Size == v.Now.Size {
		return restorePriority(v), nil
	}
	reason := "taken out of use"
	if v.Found.Size == 0 && v.Now.Size > 0 {
		reason += ", and its file removed"
	}
	return single.Target[Swap]{To: v.Found, Effect: port.EffectDelete, Reason: reason, Touches: []string{v.Resource}}, nil
}

// Prepare records the parent directories that golem creates for a swap file, and fails if the disk or the memory
// is too small for the change.
func (swaps) Prepare(ctx context.Context, w *port.World, t *port.Turn, c single.Change[Swap]) error {
	if !w.Host.IsUp() {
		return nil
	}
	if err := programs.Require(w, t, "", "swapon"); err != nil {
		return err
	}
	if err := checkPressure(w, t, c); err != nil {
		return err
	}
	if c.To.Size == c.From.Size || c.To.Size == 0 {
		return nil
	}
	to := host.FileNode(nil)
	to.Size = c.To.Size - c.From.Size
	t.Replacement = &replace.Replacement{Path: c.Resource, From: host.Nothing(), To: to}
	defer func() { t.Replacement = nil }()
	if err := place.FindParentsBelowLinks(w, t); err != nil {
		return err
	}
	return place.CheckWritable(w, t)
}

// Enact implements single.Resource.
func (swaps) Enact(ctx context.Context, w *port.World, store port.Store, c single.Change[Swap]) error {
	w.Forget()
	now, err := swaps{}.Look(ctx, w, c.Resource)
	if err != nil {
		return err
	}
	if !w.Host.IsUp() {
		return removeSwapFile(w, c, now)
	}
	b := replace.NewBatch(w.Host, w.Blobs, port.KeeperFor(store, c.Step), 1)
	defer b.Close()
	b.Around = w.Around
	change := swapChange{Change: c, w: w, batch: b, now: now}
	if err := change.apply(ctx); err != nil || !c.Undo {
		return err
	}
	return b.RemoveMade(place.MadeBy(c.Step))
}

// Adopt returns the attributes that declare existing swap space.
func (s swaps) Adopt(ctx context.Context, w *port.World, at string) (scrolls.Attrs, error) {
	table, err := file.ReadFstab(w, at)
	if err != nil {
		return nil, err
	}
	a := scrolls.Attrs{"path": at}
	line := mountArgumentsOf(table)
	if line.options != "" && line.options != "sw" {
		a["options"] = line.options
	}
	now, err := s.Look(ctx, w, at)
	if err == nil && (!now.Used || line.typ != "swap") {
		return nil, port.Refuse("it is no swap space in use")
	}
	return a, err
}
