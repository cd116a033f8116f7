package runs

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
	"golem/e2e/internal/samples"
	"golem/e2e/steady"
)

// A mark is a text that somebody other than golem wrote on the host.
type mark struct {
	text   string
	path   string // the file that has it; "" if it is in no file that the plan could name
	read   string // a shell line that prints it while it is in place
	remove string // a shell line that takes it away
	inside bool   // it is in something that the glyph declares, not beside it
}

// An othersRun takes one sample through its life, while somebody else writes into and beside it.
type othersRun struct {
	*machine.Machine
	sample samples.Sample
	marks  []mark // those that are in place
	made   int
}

// TestOthersBytesSurvive writes marks before a change, a repair, a rollback and a destroy. After each run, a mark is in place,
// or in a backup that the plan named, or the plan said that it cannot be undone. Outside the soak it takes four samples:
// reconcilers/testkit/laws checks the same of each kind without a booted host.
func TestOthersBytesSurvive(t *testing.T) {
	t.Parallel()
	m := machine.BootPodman(t)
	all := samples.All(t)
	samples.SetUp(m, all...)
	for _, i := range steady.Outer(t, len(all), 4) {
		s := all[i]
		t.Run(s.Name, func(t *testing.T) {
			own := *m
			own.T = t
			r := &othersRun{Machine: &own, sample: s}
			r.Sh("rm -rf /var/lib/golem")
			r.Declare(machine.OneAttempt + samples.Scroll(1, s))
			r.Apply(s.CommandLine()...)
			r.Declare(machine.OneAttempt + samples.Scroll(2, s))
			r.stage("change", machine.ApplySite...)
			r.Sh(s.Drift)
			r.marks = slices.DeleteFunc(r.marks, func(k mark) bool { return !r.inPlace(k) }) // the drift's doing
			r.stage("repair", machine.ApplySite...)
			r.stage("rollback", "rollback", "--auto-approve", "--to", "1", "--name", "web")
			r.stage("destroy", machine.DestroySite...)
			if r.made == 0 {
				t.Errorf("the sample %s has no place for a mark: give it files, dirs, edits or others", s.Name)
			}
			r.removeMarks(func(mark) bool { return true })
		})
	}
}

// stage writes new marks, runs golem, and accounts for every mark. golem may refuse to go on because of a mark: then the
// marks are taken away, those inside first, so that the next stage starts where it should.
func (r *othersRun) stage(name string, args ...string) {
	r.T.Helper()
	r.writeMarks(name)
	argv := slices.Concat([]string{"golem"}, r.sample.CommandLine(args...), []string{"--verbose"})
	for _, inTheWay := range []func(mark) bool{func(k mark) bool { return k.inside }, func(mark) bool { return true }, nil} {
		a := r.Run(argv...)
		r.account(name, a)
		if a.Code == 0 {
			return
		}
		if inTheWay == nil {
			r.T.Fatalf("the %s fails without any mark: exit %d\n%s%s", name, a.Code, a.Stdout, a.Stderr)
		}
		r.T.Logf("the %s stops at a mark:\n%s", name, a.Stderr)
		r.removeMarks(inTheWay)
	}
}

// writeMarks appends a mark to each file of the sample, and puts one into each of its directories and beside each of its paths.
func (r *othersRun) writeMarks(stage string) {
	s := r.sample
	text := func() string {
		r.made++
		return fmt.Sprintf("mark-%s-%s-%02d", strings.ReplaceAll(s.Name, "_", "-"), stage, r.made)
	}
	dirs := slices.Clone(s.Dirs)
	for _, file := range slices.Concat(s.Files, s.Edits) {
		dirs = append(dirs, path.Dir(file))
		if !r.Exists(file) {
			continue
		}
		k := mark{text: text(), path: file, read: "cat " + file, inside: true}
		k.remove = fmt.Sprintf("sed -i /%s/d %s", k.text, file)
		r.Write(file, r.Read(file)+"# "+k.text+"\n")
		r.marks = append(r.marks, k)
	}
	slices.Sort(dirs)
	for _, dir := range slices.Compact(dirs) {
		if !r.Exists(dir) {
			continue
		}
		k := mark{text: text()}
		k.path = dir + "/" + k.text + ".bak" // programs that read a whole directory skip that ending
		places := k.path
		if source := s.Mounted[dir]; source != "" {
			places += " " + source + "/" + path.Base(k.path)
		}
		k.read, k.remove = "cat "+places, "rm -f "+places
		r.Write(k.path, k.text+"\n")
		r.marks = append(r.marks, k)
	}
	for _, o := range s.Others {
		k := mark{text: text(), path: o.Path, inside: true}
		with := strings.NewReplacer("MARK", k.text)
		k.read, k.remove = with.Replace(o.Read), with.Replace(o.Remove)
		r.Sh(with.Replace(o.Write))
		if !r.inPlace(k) {
			r.T.Fatalf("%q does not show what %q wrote", o.Read, o.Write)
		}
		r.marks = append(r.marks, k)
	}
	r.marks = slices.DeleteFunc(r.marks, func(k mark) bool { return !r.inPlace(k) }) // a newer mark replaced it
}

func (r *othersRun) inPlace(k mark) bool {
	if k.read == "cat "+k.path { // the usual case needs no process
		return r.Exists(k.path) && r.isFile(k.path) && strings.Contains(r.Read(k.path), k.text)
	}
	return strings.Contains(r.Run("sh", "-c", k.read).Stdout, k.text)
}

func (r *othersRun) isFile(name string) bool {
	f, err := r.Open(name, 0)
	if err != nil {
		return false // a link to nowhere
	}
	defer f.Close()
	info, err := f.Stat()
	r.Check(err)
	return info.Mode().IsRegular()
}

func (r *othersRun) removeMarks(which func(mark) bool) {
	script := "true"
	for _, k := range slices.Backward(r.marks) {
		if which(k) {
			script += "\n" + k.remove
		}
	}
	r.Sh(script)
	r.marks = slices.DeleteFunc(r.marks, which)
}

// account fails the test for each mark that a run lost without saying so.
func (r *othersRun) account(stage string, a harness.Answer) {
	r.T.Helper()
	plan, _, _ := strings.Cut(a.Stdout, "\nPlan:")
	var backups []machine.BackupText
	r.marks = slices.DeleteFunc(r.marks, func(k mark) bool {
		if r.inPlace(k) {
			return false
		}
		if backups == nil {
			backups = r.Backups(r.sample.CommandLine()...)
		}
		lost := machine.PlanSection(plan, "Cannot be undone")
		at := slices.IndexFunc(backups, func(b machine.BackupText) bool { return strings.Contains(b.Text, k.text) })
		switch {
		case at >= 0 && strings.Contains(machine.PlanSection(plan, "Saved to golem backups first"), " "+backups[at].Path+" "):
		case at >= 0:
			r.T.Errorf("the %s saves %s as %s, but the plan does not say so:\n%s", stage, k.text, backups[at].Path, a.Stdout)
		case lost == "" || k.path != "" && !namesPathOrParent(lost, k.path):
			r.T.Errorf("the %s loses %s (%s):\n%s%s", stage, k.text, k.read, a.Stdout, a.Stderr)
		}
		return true
	})
}

func namesPathOrParent(text, name string) bool {
	words := strings.FieldsFunc(text, func(c rune) bool { return strings.ContainsRune(" ,;:()", c) })
	for ; name != "/"; name = path.Dir(name) {
		if slices.Contains(words, name) {
			return true
		}
	}
	return false
}
