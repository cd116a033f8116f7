package plan

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"

	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// pieces notes each write, and fails one of them.
type pieces struct {
	all   []string
	fails int // from 1; 0 for none
}

func (p *pieces) Write(text []byte) (int, error) {
	if p.all = append(p.all, string(text)); len(p.all) == p.fails {
		return 0, io.ErrShortWrite
	}
	return len(text), nil
}

func TestALongPlanIsPrintedWholeOrFails(t *testing.T) {
	leaf := LeafView{Path: "a"}
	for i := range 6000 {
		leaf.Changes = append(leaf.Changes, port.Change{Key: scrolls.Key(fmt.Sprint("file:/srv/", i)), Op: state.Install, Effect: port.EffectWrite, Diff: "+a line\n"})
	}
	v, got := &View{Leaves: []LeafView{leaf}}, &pieces{}
	out := NewPrinter(got, Style{})
	if err := v.Text(out); err != nil || len(got.all) < 3 || strings.Join(got.all, "") != v.heading(out)+"\n"+v.body(out)+"\n"+v.verdict(out)+"\n" {
		t.Errorf("%d pieces are too few, or are not the plan: %v", len(got.all), err)
	}
	if err := v.Text(NewPrinter(&pieces{fails: 2}, Style{})); !errors.Is(err, io.ErrShortWrite) {
		t.Errorf("a page is lost, and the error is %v", err)
	}
}
