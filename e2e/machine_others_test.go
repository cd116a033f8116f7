package e2e

import (
	"encoding/json"
	"fmt"
	"path"
	"slices"
	"strings"
	"testing"
)

// A Mark is a text that somebody other than golem wrote on the host.
type Mark struct {
	Text   string
	Path   string // the file that has it; "" if it is in no file that the plan could name
	Read   string // a shell line that prints it while it is in place
	Remove string // a shell line that takes it away
	Inside bool   // it is in something that the glyph declares, not beside it
}

// An OthersRun takes one sample through its life, while somebody else writes into and beside it.
type OthersRun struct {
	*Machine
	Sample Sample
	Marks  []Mark // those that are in place
	Made   int
}

// TestOthersBytesSurvive writes marks before a change, a repair, a rollback and a destroy. After each run, a mark is in place,
// or in a backup that the plan named, or the plan said that it cannot be undone.
func TestOthersBytesSurvive(t *testing.T) {
	t.Parallel()
	m := BootPodman(t)
	samples := All(t)
	m.SetUp(samples...)
	for _, s := range samples {
		t.Run(s.Name, func(t *testing.T) {
			own := *m
			own.T = t
			r := &OthersRun{Machine: &own, Sample: s}
			r.Sh("rm -rf /var/lib/golem")
			r.Declare(OneAttempt + Scroll(1, s))
			r.Apply(s.CommandLine()...)
			r.Declare(OneAttempt + Scroll(2, s))
			r.stage("change", ApplySite...)
			r.Sh(s.Drift)
			r.Marks = slices.DeleteFunc(r.Marks, func(k Mark) bool { return !r.inPlace(k) }) // the drift's doing
			r.stage("repair", ApplySite...)
			r.stage("rollback", "rollback", "--auto-approve", "--to", "1", "--name", "web")
			r.stage("destroy", DestroySite...)
			if r.Made == 0 {
				t.Errorf("the sample %s has no place for a mark: give it files, dirs, edits or others", s.Name)
			}
			r.removeMarks(func(Mark) bool { return true })
		})
	}
}

// stage writes new marks, runs golem, and accounts for every mark. golem may refuse to go on because of a mark: then the
// marks are taken away, those inside first, so that the next stage starts where it should.
func (r *OthersRun) stage(name string, args ...string) {
	r.T.Helper()
	r.writeMarks(name)
	argv := slices.Concat([]string{"golem"}, r.Sample.CommandLine(args...), []string{"--verbose"})
	for _, inTheWay := range []func(Mark) bool{func(k Mark) bool { return k.Inside }, func(Mark) bool { return true }, nil} {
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
func (r *OthersRun) writeMarks(stage string) {
	s := r.Sample
	text := func() string {
		r.Made++
		return fmt.Sprintf("mark-%s-%s-%02d", strings.ReplaceAll(s.Name, "_", "-"), stage, r.Made)
	}
	dirs := slices.Clone(s.Dirs)
	for _, file := range slices.Concat(s.Files, s.Edits) {
		dirs = append(dirs, path.Dir(file))
		if !r.Exists(file) || slices.Contains(s.Scripted, file) {
			continue
		}
		k := Mark{Text: text(), Path: file, Read: "cat " + file, Inside: true}
		k.Remove = fmt.Sprintf("sed -i /%s/d %s", k.Text, file)
		r.Write(file, r.Read(file)+"# "+k.Text+"\n")
		r.Marks = append(r.Marks, k)
	}
	slices.Sort(dirs)
	for _, dir := range slices.Compact(dirs) {
		if !r.Exists(dir) {
			continue
		}
		k := Mark{Text: text()}
		k.Path = dir + "/" + k.Text + ".bak" // programs that read a whole directory skip that ending
		places := k.Path
		if source := s.Mounted[dir]; source != "" {
			places += " " + source + "/" + path.Base(k.Path)
		}
		k.Read, k.Remove = "cat "+places, "rm -f "+places
		r.Write(k.Path, k.Text+"\n")
		r.Marks = append(r.Marks, k)
	}
	for _, o := range s.Others {
		k := Mark{Text: text(), Path: o.Path, Inside: true}
		with := strings.NewReplacer("MARK", k.Text)
		k.Read, k.Remove = with.Replace(o.Read), with.Replace(o.Remove)
		r.Sh(with.Replace(o.Write))
		if !r.inPlace(k) {
			r.T.Fatalf("%q does not show what %q wrote", o.Read, o.Write)
		}
		r.Marks = append(r.Marks, k)
	}
	r.Marks = slices.DeleteFunc(r.Marks, func(k Mark) bool { return !r.inPlace(k) }) // a newer mark replaced it
}

func (r *OthersRun) inPlace(k Mark) bool {
	if k.Read == "cat "+k.Path { // the usual case needs no process
		return r.Exists(k.Path) && r.isFile(k.Path) && strings.Contains(r.Read(k.Path), k.Text)
	}
	return strings.Contains(r.Run("sh", "-c", k.Read).Stdout, k.Text)
}

func (r *OthersRun) isFile(name string) bool {
	f, err := r.Open(name, 0)
	if err != nil {
		return false // a link to nowhere
	}
	defer f.Close()
	info, err := f.Stat()
	r.Check(err)
	return info.Mode().IsRegular()
}

func (r *OthersRun) removeMarks(which func(Mark) bool) {
	script := "true"
	for _, k := range slices.Backward(r.Marks) {
		if which(k) {
			script += "\n" + k.Remove
		}
	}
	r.Sh(script)
	r.Marks = slices.DeleteFunc(r.Marks, which)
}

// account fails the test for each mark that a run lost without saying so.
func (r *OthersRun) account(stage string, a Answer) {
	r.T.Helper()
	plan, _, _ := strings.Cut(a.Stdout, "\nPlan:")
	var backups []BackupText
	r.Marks = slices.DeleteFunc(r.Marks, func(k Mark) bool {
		if r.inPlace(k) {
			return false
		}
		if backups == nil {
			backups = r.Backups()
		}
		lost := PlanSection(plan, "Cannot be undone")
		at := slices.IndexFunc(backups, func(b BackupText) bool { return strings.Contains(b.Text, k.Text) })
		switch {
		case at >= 0 && strings.Contains(PlanSection(plan, "Saved to golem backups first"), " "+backups[at].Path+" "):
		case at >= 0:
			r.T.Errorf("the %s saves %s as %s, but the plan does not say so:\n%s", stage, k.Text, backups[at].Path, a.Stdout)
		case lost == "" || k.Path != "" && !namesPathOrParent(lost, k.Path):
			r.T.Errorf("the %s loses %s (%s):\n%s%s", stage, k.Text, k.Read, a.Stdout, a.Stderr)
		}
		return true
	})
}

// PlanSection returns the lines below a heading of a plan, joined by blanks.
func PlanSection(plan, heading string) string {
	_, rest, found := strings.Cut(plan, "\n"+heading+"\n")
	if !found {
		return ""
	}
	lines, _, _ := strings.Cut(rest, "\n\n")
	return " " + strings.Join(strings.Fields(lines), " ") + " "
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

// A BackupText is a backup with its content.
type BackupText struct {
	ID   int
	Path string
	Text string
}

func (r *OthersRun) Backups() []BackupText {
	list := struct{ Kept []BackupText }{[]BackupText{}}
	r.Check(json.Unmarshal([]byte(r.Golem(0, r.Sample.CommandLine("backups", "list", "--json")...).Stdout), &list))
	for i, b := range list.Kept {
		list.Kept[i].Text = r.Golem(0, r.Sample.CommandLine("backups", "show", fmt.Sprint(b.ID))...).Stdout
	}
	return list.Kept
}
