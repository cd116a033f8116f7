package released

import (
	"bytes"
	"encoding/json"
	"flag"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
)

// releases is where what released golems left lies: a folder for each release, called as its
// commit, with an archive for each tree that it worked on. An archive holds
//
//	tree      the tree as that golem left it
//	state     its journal
//	found     the tree's fingerprint before the first run of any golem
//	answers   what that golem said of the journal, and did with it from there on
//
// and the scrolls. make_test.go makes them.
const releases = "../testdata/released"

var makeReleased = flag.String("make-released", "", "make testdata/released/COMMIT with the golem of that `COMMIT`")

// TestReleasedTreesStay: a tree, its journal and its scrolls are copied to another place, as
// somebody would who builds images, and today's golem takes over from a released one. It
// answers every command with the same exit code and, in JSON, with all that the release
// said; and in the end the tree is as it was before any golem.
func TestReleasedTreesStay(t *testing.T) {
	harness.AsRoot(t, "give files to their owners")
	golem, err := harness.Binary()
	if err != nil {
		t.Fatal(err)
	}
	if *makeReleased != "" {
		makeRelease(t, *makeReleased)
	}
	archives, err := filepath.Glob(releases + "/*/*.tar.gz")
	if err != nil || len(archives) == 0 {
		t.Fatalf("there is no released tree in %s: %v", releases, err)
	}
	for _, archive := range archives {
		name, _ := filepath.Rel(releases, strings.TrimSuffix(archive, ".tar.gz"))
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := harness.NewBox(t)
			b.Must(os.RemoveAll(b.Tree))
			b.Must(unpack(archive, b.Dir))
			for _, released := range releasedAnswers(b) {
				reopen := closeOpenSecret(b, released)
				released.compare(t, released.ask(b, golem))
				reopen()
			}
			b.Same("after all was undone", strings.Split(strings.TrimSpace(b.Read("found")), "\n"))
		})
	}
}

// closeOpenSecret lets a released command change the secret that the scroll "web" keeps in an open file, which today's golem refuses.
func closeOpenSecret(b *harness.Box, r releasedAnswer) (reopen func()) {
	file := b.Tree + "/etc/app/new.json"
	if !slices.Contains(r.Args, "version=3") || !slices.Contains(r.Args, "scrolls/web") {
		return func() {}
	}
	info, err := os.Stat(file)
	b.Must(err)
	if info.Mode().Perm() != 0o644 { // since 2.0.0, golem creates that file private
		return func() {}
	}
	if r.Exit == 2 {
		harness.Says(b.T, b.Want(1, r.Args...).Stderr, "entry:/etc/app/new.json:auth.token: every user could read the secret")
	}
	b.Must(os.Chmod(file, 0o640))
	return func() { b.Must(os.Chmod(file, 0o644)) }
}

// A releasedAnswer is what golem said to one command.
type releasedAnswer struct {
	Args   []string `json:"args"`
	Exit   int      `json:"exit"`
	Output string   `json:"output"`
}

func releasedAnswers(b *harness.Box) []releasedAnswer {
	b.T.Helper()
	var answers []releasedAnswer
	b.Must(json.Unmarshal([]byte(b.Read("answers")), &answers))
	return answers
}

// ask runs the command again, and wants the same exit code. Where it runs is no part of the
// answer.
func (r releasedAnswer) ask(b *harness.Box, golem string) string {
	b.T.Helper()
	cmd := b.Command(r.Args...)
	cmd.Path = golem
	a := b.Finish(cmd)
	if a.Code != r.Exit {
		b.T.Fatalf("golem %s: exit %d, and %d when it was released\n%s%s", strings.Join(r.Args, " "), a.Code, r.Exit, a.Stdout, a.Stderr)
	}
	return strings.ReplaceAll(a.Stdout, b.Dir, madeIn)
}

// compare wants what the release said in what golem says today: of JSON every field and
// value, of a kept file all bytes. A text for people may change.
func (r releasedAnswer) compare(t *testing.T, output string) {
	t.Helper()
	command := "golem " + strings.Join(r.Args, " ")
	switch {
	case slices.Contains(r.Args, "--json") || slices.Contains(r.Args, "export"):
		if lost := lostFields("", documents(t, command, advisePath(hideProtectedLine(dropSecretWarning(r.Output)))), documents(t, command, output)); len(lost) > 0 {
			t.Errorf("%s: it is not what it was when it was released:\n%s", command, strings.Join(lost[:min(len(lost), 20)], "\n"))
		}
	case r.Args[0] == "kept" && output != r.Output:
		t.Errorf("%s: it is %q, and was %q when it was released", command, output, r.Output)
	}
}

// hideProtectedLine corrects a released answer. The original /etc/issue has the mode 0640, so no diff may show its line.
func hideProtectedLine(answer string) string {
	return strings.ReplaceAll(answer, `found, without an end\n\\ No newline at end of file\n`, `(1 line is hidden; --show-sensitive shows it)\n`)
}

var secretWarning = regexp.MustCompile(`,\s*"warnings": ?\[\s*\{[^}]*is sensitive, but every user[^}]*\}\s*\]`)

// dropSecretWarning corrects a released answer. A refusal has replaced that warning, as closeOpenSecret shows.
func dropSecretWarning(answer string) string { return secretWarning.ReplaceAllString(answer, "") }

// advisePath corrects a released answer. The advice under not_in_effect names a file by its path, and no longer by a key.
func advisePath(answer string) string {
	return strings.ReplaceAll(answer, `restart_on = [\"entry:/etc/found.json\"]`, `restart_on = [\"/etc/found.json\"]`)
}

// documents are the JSON documents of an output.
func documents(t *testing.T, command, output string) []any {
	t.Helper()
	var all []any
	for d := json.NewDecoder(bytes.NewReader([]byte(output))); d.More(); {
		d.UseNumber()
		var v any
		if err := d.Decode(&v); err != nil {
			t.Fatalf("%s: %v in\n%s", command, err, output)
		}
		all = append(all, v)
	}
	return all
}
