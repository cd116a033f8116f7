package fakednf

import (
	"cmp"
	"encoding/json"
	"os"
	"slices"
	"strings"
	"testing"

	gocmp "github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"golang.org/x/tools/txtar"

	"golem/reconcilers/system/libdnf"
)

func TestTheFakeSaysWhatTheRealDnfSaid(t *testing.T) {
	recorded, err := txtar.ParseFile("testdata/answers.txtar")
	root, kept := t.TempDir(), t.TempDir()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	must(err)
	h, err := New(root)
	must(err)
	for _, step := range recorded.Files {
		if files, isEdit := strings.CutPrefix(step.Name, "append mine to "); isEdit {
			for file := range strings.FieldsSeq(files) {
				text, err := os.ReadFile(root + file)
				must(cmp.Or(err, h.write(file, string(text)+"mine\n")))
			}
			continue
		}
		var request libdnf.Request
		var want libdnf.Reply
		reply, state, _ := strings.Cut(strings.ReplaceAll(string(step.Data), "KEPT", kept), "\n")
		must(cmp.Or(json.Unmarshal([]byte(strings.ReplaceAll(step.Name, "KEPT", kept)), &request), json.Unmarshal([]byte(reply), &want)))
		got, err := h.Serve(request)
		must(err)
		if request.Verb == libdnf.Run && want.Failure != nil {
			got.Failure.Message = want.Failure.Message // dnf names the repository's file
		}
		// rpm's warnings about configuration files are not simulated. The state shows their effect.
		want.Output = slices.DeleteFunc(want.Output, func(line string) bool { return !strings.Contains(line, "scriptlet") })
		byText := func(a, b libdnf.Need) bool { return a.By+a.Text < b.By+b.Text }
		if diff := gocmp.Diff(want, got, cmpopts.EquateEmpty(), cmpopts.SortSlices(byText)); diff != "" {
			t.Errorf("%s: -real +fake\n%s", step.Name, diff)
		}
		if now, err := h.Print(); request.Verb == libdnf.Run && (err != nil || now != state) {
			t.Errorf("%s: %v: -real +fake\n%s", step.Name, err, gocmp.Diff(state, now))
		}
	}
}
