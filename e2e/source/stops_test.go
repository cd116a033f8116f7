package source

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// unjudgedCall matches the ways to run systemctl past systemd.Manager.Change, which asks whether a unit may be stopped.
var unjudgedCall = regexp.MustCompile(`\.ChangeHost\(|systemd\.Systemctl\(|"systemctl", ("(stop|restart|try-restart|kill|isolate)"|verb|action)|` +
	`\{"systemctl"(\}|, [a-z])|systemd\.Query\([^)]*"(stop|restart|try-restart|kill)"|\.RefuseStop\b`)

// unjudgedCallers has the files that may do so, with the reason. Add none for a unit that golem does not own.
var unjudgedCallers = map[string]string{
	"reconcilers/verify/checks/rollback.go":    "it acts only on the units of golem's own automatic rollback",
	"reconcilers/backup/interlock/run.go":      "it only starts a backup",
	"reconcilers/kinds/process/refuse_stop.go": "it predicts the unit that it asks about",
}

func TestEachStopAndRestartAsksWhetherItIsAllowed(t *testing.T) {
	seen := map[string]bool{}
	eachPackage(t, func(p golemPackage) {
		if _, isForTests := mayImport(p.ImportPath); isForTests || p.ImportPath == "golem/reconcilers/system/systemd" {
			return
		}
		for _, name := range p.GoFiles {
			source, err := os.ReadFile(filepath.Join(p.Dir, name))
			if err != nil {
				t.Fatal(err)
			}
			file := strings.TrimPrefix(p.ImportPath+"/"+name, "golem/")
			call := unjudgedCall.Find(source)
			if seen[file] = call != nil; call != nil && unjudgedCallers[file] == "" {
				t.Errorf("%s has %s: use systemd.Change or systemd.Stop, and plan with Manager.Judge or Manager.Refusal", file, call)
			}
		}
	})
	for file := range unjudgedCallers {
		if !seen[file] {
			t.Errorf("%s needs no exception any more", file)
		}
	}
}
