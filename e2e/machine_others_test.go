package e2e

import (
	"encoding/json"
	"fmt"
	"path"
	"slices"
	"strings"
	"testing"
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
	*machine
	sample kindSample
	marks  []mark // those that are in place
	made   int
}

// TestOthersBytesSurvive writes marks before a change, a repair, a rollback and a destroy. After each run, a mark is in place,
// or in a backup that the plan named, or the plan said that it cannot be undone.
func TestOthersBytesSurvive(t *testing.T) {
	t.Parallel()
	m := bootPodman(t)
	samples := kindSamples(t)
	m.setUpSamples(samples...)
	for _, s := range samples {
		t.Run(s.name, func(t *testing.T) {
			own := *m
			own.t = t
			r := &othersRun{machine: &own, sample: s}
			r.sh("rm -rf /var/lib/golem")
			r.declare(oneAttempt + sampleScroll(1, s))
			r.apply(s.commandLine()...)
			r.declare(oneAttempt + sampleScroll(2, s))
			r.stage("change", applySite...)
			r.sh(s.drift)
			r.marks = slices.DeleteFunc(r.marks, func(k mark) bool { return !r.inPlace(k) }) // the drift's doing
			r.stage("repair", applySite...)
			r.stage("rollback", "rollback", "--auto-approve", "--to", "1", "--name", "web")
			r.stage("destroy", destroySite...)
			if r.made == 0 {
				t.Errorf("the sample %s has no place for a mark: give it files, dirs, edits or others", s.name)
			}
			r.removeMarks(func(mark) bool { return true })
		})
	}
}

// stage writes new marks, runs golem, and accounts for every mark. golem may refuse to go on because of a mark: then the
// marks are taken away, those inside first, so that the next stage starts where it should.
func (r *othersRun) stage(name string, args ...string) {
	r.t.Helper()
	r.writeMarks(name)
	argv := slices.Concat([]string{"golem"}, r.sample.commandLine(args...), []string{"--verbose"})
	for _, inTheWay := range []func(mark) bool{func(k mark) bool { return k.inside }, func(mark) bool { return true }, nil} {
		a := r.run(argv...)
		r.account(name, a)
		if a.code == 0 {
			return
		}
		if inTheWay == nil {
			r.t.Fatalf("the %s fails without any mark: exit %d\n%s%s", name, a.code, a.stdout, a.stderr)
		}
		r.t.Logf("the %s stops at a mark:\n%s", name, a.stderr)
		r.removeMarks(inTheWay)
	}
}

// writeMarks appends a mark to each file of the sample, and puts one into each of its directories and beside each of its paths.
func (r *othersRun) writeMarks(stage string) {
	s := r.sample
	text := func() string {
		r.made++
		return fmt.Sprintf("mark-%s-%s-%02d", strings.ReplaceAll(s.name, "_", "-"), stage, r.made)
	}
	dirs := slices.Clone(s.dirs)
	for _, file := range slices.Concat(s.files, s.edits) {
		dirs = append(dirs, path.Dir(file))
		if !r.exists(file) || slices.Contains(s.scripted, file) {
			continue
		}
		k := mark{text: text(), path: file, read: "cat " + file, inside: true}
		k.remove = fmt.Sprintf("sed -i /%s/d %s", k.text, file)
		r.write(file, r.read(file)+"# "+k.text+"\n")
		r.marks = append(r.marks, k)
	}
	slices.Sort(dirs)
	for _, dir := range slices.Compact(dirs) {
		if !r.exists(dir) {
			continue
		}
		k := mark{text: text()}
		k.path = dir + "/" + k.text + ".bak" // programs that read a whole directory skip that ending
		places := k.path
		if source := s.mounted[dir]; source != "" {
			places += " " + source + "/" + path.Base(k.path)
		}
		k.read, k.remove = "cat "+places, "rm -f "+places
		r.write(k.path, k.text+"\n")
		r.marks = append(r.marks, k)
	}
	for _, o := range s.others {
		k := mark{text: text(), path: o.path, inside: true}
		with := strings.NewReplacer("MARK", k.text)
		k.read, k.remove = with.Replace(o.read), with.Replace(o.remove)
		r.sh(with.Replace(o.write))
		if !r.inPlace(k) {
			r.t.Fatalf("%q does not show what %q wrote", o.read, o.write)
		}
		r.marks = append(r.marks, k)
	}
	r.marks = slices.DeleteFunc(r.marks, func(k mark) bool { return !r.inPlace(k) }) // a newer mark replaced it
}

func (r *othersRun) inPlace(k mark) bool {
	if k.read == "cat "+k.path { // the usual case needs no process
		return r.exists(k.path) && r.isFile(k.path) && strings.Contains(r.read(k.path), k.text)
	}
	return strings.Contains(r.run("sh", "-c", k.read).stdout, k.text)
}

func (r *othersRun) isFile(name string) bool {
	f, err := r.open(name, 0)
	if err != nil {
		return false // a link to nowhere
	}
	defer f.Close()
	info, err := f.Stat()
	r.check(err)
	return info.Mode().IsRegular()
}

func (r *othersRun) removeMarks(which func(mark) bool) {
	script := "true"
	for _, k := range slices.Backward(r.marks) {
		if which(k) {
			script += "\n" + k.remove
		}
	}
	r.sh(script)
	r.marks = slices.DeleteFunc(r.marks, which)
}

// account fails the test for each mark that a run lost without saying so.
func (r *othersRun) account(stage string, a answer) {
	r.t.Helper()
	plan, _, _ := strings.Cut(a.stdout, "\nPlan:")
	var backups []backupText
	r.marks = slices.DeleteFunc(r.marks, func(k mark) bool {
		if r.inPlace(k) {
			return false
		}
		if backups == nil {
			backups = r.backups()
		}
		lost := planSection(plan, "Cannot be undone")
		at := slices.IndexFunc(backups, func(b backupText) bool { return strings.Contains(b.text, k.text) })
		switch {
		case at >= 0 && strings.Contains(planSection(plan, "Saved to golem backups first"), " "+backups[at].Path+" "):
		case at >= 0:
			r.t.Errorf("the %s saves %s as %s, but the plan does not say so:\n%s", stage, k.text, backups[at].Path, a.stdout)
		case lost == "" || k.path != "" && !namesPathOrParent(lost, k.path):
			r.t.Errorf("the %s loses %s (%s):\n%s%s", stage, k.text, k.read, a.stdout, a.stderr)
		}
		return true
	})
}

// planSection returns the lines below a heading of a plan, joined by blanks.
func planSection(plan, heading string) string {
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

// A backupText is a backup with its content.
type backupText struct {
	ID   int
	Path string
	text string
}

func (r *othersRun) backups() []backupText {
	list := struct{ Kept []backupText }{[]backupText{}}
	r.check(json.Unmarshal([]byte(r.golem(0, r.sample.commandLine("backups", "list", "--json")...).stdout), &list))
	for i, b := range list.Kept {
		list.Kept[i].text = r.golem(0, r.sample.commandLine("backups", "show", fmt.Sprint(b.ID))...).stdout
	}
	return list.Kept
}
