package enginetest

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"path/filepath"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"pgregory.net/rapid"

	_ "golem/e2e/steady" // the same cases at every run
	"golem/plan"
	"golem/reconcilers/host"
	"golem/scrolls"
)

// drawAttr draws what an attribute can hold.
func drawAttr(levels int) *rapid.Generator[any] {
	all := []*rapid.Generator[any]{
		rapid.String().AsAny(), rapid.Bool().AsAny(),
		rapid.SampledFrom([]any{nil, "<a&b>\u2028\n", "12", json.Number("-0"), json.Number("1.50"), json.Number("1e400"), json.Number("9007199254740993")}),
	}
	if levels > 0 {
		inner := drawAttr(levels - 1)
		all = append(all, rapid.SliceOfN(inner, 0, 3).AsAny(), rapid.MapOfN(rapid.String(), inner, 0, 3).AsAny())
	}
	return rapid.OneOf(all...)
}

func TestJSONOutputMatchesTheStandardLibrary(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		value := []any{
			plan.Document{Changes: []plan.ChangeJSON{{After: drawAttr(3).Draw(t, "after")}}, Due: []string{}},
			scrolls.BuiltinPolicy, time.Unix(1, 5).UTC(), rapid.Float64().Draw(t, "float"), []byte("a"), host.Bytes("\xff<"),
			json.RawMessage(`{"b": [], "a":{"\u003c":1.0}}`), json.RawMessage(nil), map[string]int(nil),
		}
		for indent, write := range map[string]func(io.Writer, any) error{"": plan.WriteJSONLine, "  ": plan.WriteJSON} {
			var want, got bytes.Buffer
			enc := json.NewEncoder(&want)
			enc.SetEscapeHTML(false)
			enc.SetIndent("", indent)
			if err := errors.Join(enc.Encode(value), write(&got, value)); err != nil || got.String() != want.String() {
				t.Fatalf("got\n%s\nwant\n%s\n%v", &got, &want, err)
			}
		}
	})
}

// pieces notes the lengths of what is written to it.
type pieces struct {
	lengths []int
	err     error
}

func (p *pieces) Write(b []byte) (int, error) {
	p.lengths = append(p.lengths, len(b))
	return len(b), p.err
}

func TestLongJSONIsWrittenInPieces(t *testing.T) {
	long := plan.Document{Changes: make([]plan.ChangeJSON, 10_000)}
	var out pieces
	if err := plan.WriteJSON(&out, long); err != nil || slices.Max(out.lengths) > 128<<10 {
		t.Errorf("the pieces have %v bytes: %v", out.lengths, err)
	}
	for _, value := range []any{long, "short"} {
		if err := plan.WriteJSON(&pieces{err: syscall.EPIPE}, value); !errors.Is(err, syscall.EPIPE) || err.Error() != "broken pipe" {
			t.Errorf("a failed write of a %T is told as %v", value, err)
		}
	}
}

// savedAndOpened is what a run finds in a plan file.
func savedAndOpened(file string, head plan.SavedHead, body plan.SavedBody) (*plan.Saved, error) {
	key, err := plan.NewSealKey()
	if err == nil {
		err = plan.Save(file, head, body, key)
	}
	if err != nil {
		return nil, err
	}
	return openedBy(plan.OpenToApply, file, key)
}

func TestAPlanFileKeepsEveryValueAsItIs(t *testing.T) {
	file := filepath.Join(t.TempDir(), "web.plan")
	rapid.Check(t, func(t *rapid.T) {
		g := &scrolls.Glyph{Attrs: scrolls.Attrs{"value": drawAttr(3).Draw(t, "value"), "long": strings.Repeat("x", rapid.IntRange(0, 9000).Draw(t, "length"))}}
		g.Attrs["bytes"] = string(rapid.SliceOfN(rapid.Byte(), 0, 3).Draw(t, "bytes")) // JSON alters text that is not UTF-8
		scroll := &scrolls.Scroll{Leaves: []*scrolls.Leaf{{Policy: scrolls.BuiltinPolicy, Glyphs: []*scrolls.Glyph{g}}}}
		saved, err := savedAndOpened(file, plan.SavedHead{View: &plan.View{}, Document: g}, plan.SavedBody{Scroll: scroll})
		if err != nil {
			t.Fatal(err)
		}
		if !reflect.DeepEqual(saved.Body.Scroll, scroll) {
			t.Fatalf("it comes back as %#v", saved.Body.Scroll.Glyphs()[0])
		}
	})
}

func TestAPlanOfAnyLengthOpensWithoutItsText(t *testing.T) {
	changes := slices.Repeat([]plan.ChangeJSON{{Diff: strings.Repeat("x", 3000)}}, 100_000)
	head := plan.SavedHead{Lineage: "web", View: &plan.View{}, Document: plan.Document{Changes: changes}}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	saved, err := savedAndOpened(filepath.Join(t.TempDir(), "web.plan"), head, plan.SavedBody{})
	runtime.ReadMemStats(&after)
	if err != nil || saved.Head.Lineage != "web" {
		t.Fatalf("it opens as %+v: %v", saved, err)
	}
	if took := (after.TotalAlloc - before.TotalAlloc) >> 20; took > 100 {
		t.Errorf("300 MB of text took %d MiB of memory", took)
	}
}
