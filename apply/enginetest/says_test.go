package enginetest

import (
	"context"
	"errors"
	"flag"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/tools/txtar"

	"golem/apply"
	"golem/plan"
	"golem/reconcilers"
	"golem/reconcilers/port"
	"golem/reconcilers/testkit/applytest"
	"golem/reconcilers/verify/checks"
	"golem/scrolls"
)

var update = flag.Bool("update", false, "write what golem says into testdata/says")

// TestGolemSaysTheGoldenTextForEachKind applies the scrolls of each kind's file, and holds the plans and reports to what stands there.
//
// A file tells a story. In a "by hand" section, each line is a command of somebody else on the host. "full PATH" fills the
// disk under a path, for the next scroll. What golem says of a "scroll" section stands behind it, as a terminal of 80 and
// one of 120 columns shows it.
func TestGolemSaysTheGoldenTextForEachKind(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("the texts name root as the owner")
	}
	files, err := filepath.Glob("testdata/says/*.txtar")
	if err != nil || len(files) == 0 {
		t.Fatalf("no stories: %v", err)
	}
	for _, kind := range port.Kinds() {
		if _, err := os.Stat("testdata/says/" + kind.Name + ".txtar"); err != nil {
			t.Errorf("nobody has read what golem says of a %s: %v", kind.Name, err)
		}
	}
	for _, file := range files {
		t.Run(strings.TrimSuffix(filepath.Base(file), ".txtar"), func(t *testing.T) {
			t.Parallel()
			want, err := txtar.ParseFile(file)
			if err != nil {
				t.Fatal(err)
			}
			h := newWholeHost(t)
			got := &txtar.Archive{Comment: want.Comment}
			for _, part := range want.Files {
				act, what, _ := strings.Cut(part.Name, ": ")
				switch what {
				case "by hand":
					h.byHand(t, string(part.Data))
				case "scroll":
					texts := h.told(t, string(part.Data))
					got.Files = append(got.Files, part, txtar.File{Name: act + ": 80 columns", Data: []byte(texts[0])})
					if texts[1] != texts[0] {
						got.Files = append(got.Files, txtar.File{Name: act + ": 120 columns", Data: []byte(texts[1])})
					}
					continue
				default:
					continue
				}
				got.Files = append(got.Files, part)
			}
			text := txtar.Format(got)
			if *update {
				if err := os.WriteFile(file, text, 0o644); err != nil {
					t.Fatal(err)
				}
			}
			if diff := cmp.Diff(string(txtar.Format(want)), string(text)); diff != "" && !*update {
				t.Errorf("golem says something else; go test ./apply/enginetest -run Says -update writes it anew\n%s", diff)
			}
		})
	}
}

// word is a word of a command line, or several in quotes.
var word = regexp.MustCompile(`"(?:[^"\\]|\\.)*"|\S+`)

// byHand runs the commands of somebody else.
func (h *wholeHost) byHand(t *testing.T, lines string) {
	t.Helper()
	for line := range strings.Lines(lines) {
		argv := word.FindAllString(line, -1)
		for i, text := range argv {
			if plain, err := strconv.Unquote(text); err == nil {
				argv[i] = plain
			}
		}
		if a, ok, err := h.answer(argv, "", nil); !ok || a.Code != 0 || err != nil {
			t.Fatalf("%q: known %v, %v, %+v", argv, ok, err, a)
		}
	}
}

// told applies a scroll, and returns what a terminal of 80 columns and one of 120 show.
func (h *wholeHost) told(t *testing.T, text string) [2]string {
	t.Helper()
	dir := filepath.Join(h.Dir, "scroll")
	err := errors.Join(os.RemoveAll(dir), os.CopyFS(dir, os.DirFS(applytest.ArchiveDir())), os.WriteFile(dir+"/main.hcl", []byte(text), 0o644))
	if err != nil {
		t.Fatal(err)
	}
	s, err := scrolls.Load(dir, scrolls.Options{Kinds: reconcilers.Kinds(), Checks: checks.Kinds, Name: "web"})
	if err != nil {
		t.Fatal(err)
	}
	var said [2]strings.Builder
	printers := [2]*plan.Printer{plan.NewPrinter(&said[0], plan.Style{Width: 80}), plan.NewPrinter(&said[1], plan.Style{Width: 120})}
	report, err := h.ApplyAs(context.Background(), apply.Options{Scroll: s, Lineage: "web", Approve: func(p *plan.Plan) (bool, error) {
		return true, errors.Join(p.Text(printers[0]), printers[0].Printf("\n"), p.Text(printers[1]), printers[1].Printf("\n"))
	}}, h.fault)
	h.full = ""
	for _, out := range printers {
		if serr := h.ended(out, report, err); serr != nil {
			t.Fatal(serr)
		}
	}
	var texts [2]string
	for i := range said {
		texts[i] = strings.ReplaceAll(tookTime.ReplaceAllString(said[i].String(), "${1}TIME"), h.Dir, "DIR")
	}
	return texts
}

// ended writes how a run ended, as main does. Lines break where they do whatever the host's directory is called, and however
// long the run took.
func (h *wholeHost) ended(out *plan.Printer, report *apply.Report, err error) error {
	var hinted interface{ Hint() string }
	say := func(prefix, text string) error {
		return out.Say("%s%s", prefix, strings.ReplaceAll(text, h.Dir, "DIR"))
	}
	report.Elapsed = 0.012
	switch {
	case errors.As(err, &hinted):
		return errors.Join(say("golem: ", err.Error()), say("hint: ", hinted.Hint()))
	case err != nil:
		return say("golem: ", err.Error())
	case report.Ran():
		short := *report
		short.UnitsDone = report.UnplannedUnits()
		return short.Text(out)
	}
	return report.Plan.Text(out)
}
