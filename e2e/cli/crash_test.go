package cli

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"golem/e2e/internal/harness"
	"golem/e2e/steady"
)

// manyFiles declares so many files in leaves of a hundred, some over found ones.
func manyFiles(n int, version string) string {
	var b strings.Builder
	for i := range n {
		if i%100 == 0 {
			if i > 0 {
				b.WriteString("}\n")
			}
			fmt.Fprintf(&b, "scroll \"leaf%d\" {\n", i/100)
		}
		fmt.Fprintf(&b, "file \"/srv/d%d/f%d\" {\n  content = \"%s of %d\\n\"\n}\n", i/100, i, version, i)
	}
	return b.String() + "}\n"
}

// crowded is a box with found files and a scroll that replaces them, among many others.
func crowded(t *testing.T) *harness.Box {
	b := harness.NewBox(t)
	for i := 0; i < 600; i += 7 {
		b.Write(fmt.Sprintf("tree/srv/d%d/f%d", i/100, i), fmt.Sprintf("found %d", i))
	}
	b.Declare(manyFiles(600, "v1"))
	return b
}

// during starts golem and calls fn when a file of the tree looks as fn waits for.
func during(b *harness.Box, ready func() bool, fn func(*exec.Cmd), args ...string) *exec.Cmd {
	b.T.Helper()
	cmd := b.Command(args...)
	out, err := os.Create(filepath.Join(b.Dir, "out"))
	b.Must(err)
	defer out.Close()
	cmd.Stdout, cmd.Stderr = out, out
	b.Must(cmd.Start())
	for deadline := time.Now().Add(harness.Patience); !ready(); time.Sleep(200 * time.Microsecond) {
		if time.Now().After(deadline) {
			b.T.Fatalf("golem %v came not so far:\n%s", args, b.Read("out"))
		}
	}
	fn(cmd)
	_ = cmd.Wait()
	return cmd
}

// there says that a file of the crowded box is there, or with holds "" that it is gone.
func there(b *harness.Box, i int, holds string) func() bool {
	return func() bool {
		data, err := os.ReadFile(filepath.Join(b.Tree, fmt.Sprintf("srv/d%d/f%d", i/100, i)))
		return holds == "" && err != nil || err == nil && holds != "" && strings.HasPrefix(string(data), holds)
	}
}

func TestASignalDuringALargeApply(t *testing.T) {
	t.Parallel()
	for _, sig := range []unix.Signal{unix.SIGINT, unix.SIGTERM, unix.SIGHUP} {
		t.Run(sig.String(), func(t *testing.T) {
			b := crowded(t)
			before := b.Print()
			send := func(cmd *exec.Cmd) { b.Must(cmd.Process.Signal(sig)) }
			code := 0
			for range 20 { // until golem is not done before the signal is there
				if code = during(b, there(b, 150, "v1"), send, "apply", "--auto-approve", b.Scroll).ProcessState.ExitCode(); code != 0 {
					break
				}
				b.Destroy()
			}
			if code != 130 {
				t.Fatalf("exit %d, want 130:\n%s", code, b.Read("out"))
			}
			how := "interrupted; the unfinished part was undone"
			if !strings.Contains(b.Read("out"), ": rolled back\n") { // the report has another word if the leaf had changed nothing yet
				how = "interrupted before everything was done" // the signal came just between two leaves
			}
			harness.Says(t, b.Read("out"), how)
			// Every leaf is all there, or not at all.
			for leaf := range 6 {
				first, last := there(b, leaf*100+1, "v1")(), there(b, leaf*100+99, "v1")()
				if first != last {
					t.Errorf("leaf %d is half there", leaf)
				}
			}
			if stray := harness.StrayFiles(t, b.Tree); stray != nil {
				t.Errorf("left behind: %v", stray)
			}
			if sig != unix.SIGINT && !steady.Soak.Runs() {
				return // whichever signal it was, what follows is the same
			}
			harness.Says(t, b.Want(0, "history").Stdout, "web@1")
			a := b.Want(2, "plan", "--detailed-exitcode", b.Scroll)
			if strings.Contains(a.Stdout, "was interrupted") {
				t.Errorf("the next plan would recover what is settled:\n%.300s", a.Stdout)
			}
			b.Apply()
			b.Want(0, "plan", "--detailed-exitcode", b.Scroll)
			b.Destroy()
			b.Same("after destroy", before)
			b.Want(0, "state", "check")
		})
	}
}

func TestASecondSignalEndsItAndTheNextRunSettles(t *testing.T) {
	t.Parallel()
	b := crowded(t)
	before := b.Print()
	during(b, there(b, 150, "v1"), func(cmd *exec.Cmd) {
		_ = cmd.Process.Signal(unix.SIGINT)
		time.Sleep(time.Millisecond)
		_ = cmd.Process.Signal(unix.SIGINT)
	}, "apply", "--auto-approve", b.Scroll)
	b.Apply()
	b.Destroy()
	b.Same("after destroy", before)
}

// killed is a crowded box whose golem was killed in the middle of an apply.
func killed(t *testing.T, at int) (b *harness.Box, before []string) {
	b = crowded(t)
	before = b.Print()
	kill := func(cmd *exec.Cmd) { b.Must(cmd.Process.Kill()) }
	during(b, there(b, at, "v1"), kill, "apply", "--auto-approve", b.Scroll)
	return b, before
}

func TestKilledInTheMiddleOfAnApply(t *testing.T) {
	t.Parallel()
	for n, next := range []string{"recover", "apply", "destroy"} {
		places := []int{1, 250, 590}
		for i, at := range places {
			if i != n && !steady.InShard(t, n*len(places)+i) {
				continue
			}
			t.Run(fmt.Sprintf("%s after file %d", next, at), func(t *testing.T) {
				b, before := killed(t, at)
				switch next {
				case "recover":
					b.Want(0, "recover")
					harness.Says(t, b.Want(0, "recover").Stdout, "Nothing to recover")
				case "apply":
					b.Apply()
					b.Want(0, "plan", "--detailed-exitcode", b.Scroll)
				}
				b.Destroy()
				b.Same("after destroy", before)
				b.Want(0, "state", "check")
			})
		}
	}
}

func TestKilledInTheMiddleOfADestroyAndOfARecovery(t *testing.T) {
	t.Parallel()
	b := crowded(t)
	before := b.Print()
	b.Apply()
	kill := func(cmd *exec.Cmd) { b.Must(cmd.Process.Kill()) }
	during(b, there(b, 501, ""), kill, "destroy", "--auto-approve", b.Scroll)
	for i := range 4 { // a recovery that dies, too
		cmd := b.Command("recover")
		b.Must(cmd.Start())
		steady.AwaitCalls(t, cmd.Process, 10<<(2*i))
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	}
	b.Destroy()
	b.Same("after destroy", before)
	b.Want(0, "state", "check")
}

func TestAPlanAfterACrashSaysWhatItRecoversAndWritesNothing(t *testing.T) {
	t.Parallel()
	for range 8 { // until the kill falls into a leaf
		b, _ := killed(t, 150)
		tree, journal := b.Print(), journalPrint(b)
		a := b.Want(0, "plan", b.Scroll)
		b.Same("after plan", tree)
		if diff := harness.Difference(journal, journalPrint(b)); diff != "" {
			t.Errorf("plan wrote to the journal:\n%s", diff)
		}
		if !strings.Contains(a.Stdout, "was interrupted. This run first undoes what that left unfinished") {
			continue
		}
		harness.Says(t, b.Want(0, "plan", "--json", b.Scroll).Stdout, `"recovers": { "command": "apply"`)
		if a := b.Want(0, "recover"); !strings.Contains(a.Stdout, "Recovered: the apply of ") {
			t.Errorf("recover says:\n%s", a.Stdout)
		}
		if a := b.Want(0, "plan", b.Scroll); strings.Contains(a.Stdout, "was interrupted") {
			t.Errorf("after recover, plan says:\n%.300s", a.Stdout)
		}
		return
	}
	t.Error("no plan ever had something to recover")
}

// Nobody said yes, so not even what an interrupted run left is taken back; and a "no"
// after it was taken back tells that something was.
func TestANoAfterACrash(t *testing.T) {
	t.Parallel()
	for range 8 { // until the kill falls into a leaf
		b, _ := killed(t, 150)
		if !strings.Contains(b.Want(0, "plan", b.Scroll).Stdout, "was interrupted") {
			continue
		}
		tree, journal := b.Print(), journalPrint(b)
		a := b.Want(1, "apply", b.Scroll)
		harness.Says(t, a.Stdout, "was interrupted. This run first undoes what that left unfinished")
		harness.Says(t, a.Stderr, "use --auto-approve to apply without asking")
		b.Same("without a terminal", tree)
		if diff := harness.Difference(journal, journalPrint(b)); diff != "" {
			t.Errorf("a run that nobody approved wrote to the journal:\n%s", diff)
		}
		cmd, term := atPrompt(b, "apply", b.Scroll)
		term.TypeIn("no\n")
		b.Ends(cmd, 3, term.Shown)
		harness.Says(t, term.Ended(), "Recovered: the apply of ")
		return
	}
	t.Error("no kill ever left something to take back")
}

// journalPrint is the journal's directory, byte for byte; the shared memory that
// readers of the database use between themselves is no part of what it holds.
func journalPrint(b *harness.Box) []string {
	b.T.Helper()
	lines, err := harness.Fingerprint(filepath.Dir(b.Journal))
	b.Must(err)
	var kept []string
	for _, line := range lines {
		isNoteOfRefusal := strings.HasPrefix(line, `"planroom.db.status/failed-apply-`) || strings.HasPrefix(line, `"planroom.db.status" `)
		if !strings.HasPrefix(line, `"planroom.db-shm"`) && !isNoteOfRefusal {
			kept = append(kept, line)
		}
	}
	return kept
}

// breakage is one way a journal can be broken.
type breakage struct {
	name  string
	do    func(data []byte) []byte
	error string
	hint  string
}

var breakages = []breakage{
	{"text file", func([]byte) []byte { return []byte(strings.Repeat("dear diary\n", 1000)) }, "it is damaged: it is not a database", "move "},
	{"short text file", func([]byte) []byte { return []byte("dear diary\n") }, "it is damaged: it is cut short", "move "},
	{"truncated", func(d []byte) []byte { return d[:len(d)/2] }, "it is damaged", "golem state check"},
	{"zeroes", func(d []byte) []byte { return make([]byte, len(d)) }, "it is damaged", "restore a backup"},
	{"newer schema", func(d []byte) []byte { d[60], d[61], d[62], d[63] = 0, 0, 3, 231; return d }, "its schema 999 is newer than", "use the golem that wrote it"},
	{"pages of noise", func(d []byte) []byte {
		for i := 4096; i < len(d); i += 3 {
			d[i] ^= 0x5a
		}
		return d
	}, "it is damaged", "golem state check"},
}

func TestABrokenJournalIsRefusedWithAWayOut(t *testing.T) {
	t.Parallel()
	for i, how := range breakages {
		t.Run(how.name, func(t *testing.T) {
			b := harness.NewBox(t)
			b.Declare(oneFile)
			b.Apply()
			data, err := os.ReadFile(b.Journal)
			b.Must(err)
			b.Must(os.WriteFile(b.Journal, how.do(data), 0o600))
			tree, journal := b.Print(), journalPrint(b)
			all := [][]string{
				{"state", "check"},
				{"plan", b.Scroll},
				{"apply", "--auto-approve", b.Scroll},
				{"destroy", "--auto-approve", "--name", "web"},
				{"history"},
				{"state", "list"},
				{"kept", "list"},
				{"recover"},
			}
			if i > 0 && !steady.Soak.Runs() {
				all = all[:3] // the others open it as these do
			}
			for _, args := range all {
				a := b.Want(1, args...)
				if args[0] == "state" && args[1] == "check" && a.Stderr == "" {
					harness.Says(t, a.Stdout, "damage")
					continue
				}
				harness.Says(t, a.Stderr, how.error)
				harness.Says(t, a.Stderr, "hint: ")
				harness.Says(t, a.Stderr, how.hint)
				for _, raw := range []string{"SQL", "sqlite", "malformed", "goroutine", "(11)", "(26)"} {
					if strings.Contains(a.Stderr, raw) {
						t.Errorf("golem %v tells what the database said:\n%s", args, a.Stderr)
					}
				}
			}
			b.Same("with a broken journal", tree)
			if diff := harness.Difference(journal, journalPrint(b)); diff != "" {
				t.Errorf("the broken journal was written to:\n%s", diff)
			}
		})
	}
}

// What power loss leaves of a write that was not yet synced is no part of the journal.
func TestATornWriteAtTheEndOfTheLog(t *testing.T) {
	t.Parallel()
	b, before := killed(t, 150)
	f, err := os.OpenFile(b.Journal+"-wal", os.O_WRONLY|os.O_APPEND, 0)
	b.Must(err)
	_, err = f.Write(make([]byte, 3000))
	b.Must(err)
	b.Must(f.Close())
	b.Want(0, "plan", b.Scroll)
	b.Apply()
	b.Destroy()
	b.Same("after destroy", before)
	b.Want(0, "state", "check")
}

// A log that lost its end is an older journal, never a broken one.
func TestALogThatLostItsEndIsReadable(t *testing.T) {
	t.Parallel()
	b, _ := killed(t, 150)
	wal := b.Journal + "-wal"
	st, err := os.Stat(wal)
	b.Must(err)
	for _, cut := range []int64{100, 5000, st.Size() / 2, st.Size() - 40, st.Size()} {
		b.Must(os.Truncate(wal, max(st.Size()-cut, 0)))
		b.Want(0, "plan", b.Scroll)
		if cut == st.Size()/2 || steady.Soak.Runs() {
			b.Want(0, "history")
			b.Want(0, "state", "list")
		}
	}
}

func TestPlanReadsAJournalThatItCannotWrite(t *testing.T) {
	t.Parallel()
	harness.AsRoot(t, "be another user")
	b := harness.NewBox(t)
	b.Declare(oneFile)
	b.Apply()
	b.Uid = 65534

	// A journal is for its owner alone: another user gets an error, not an empty plan.
	a := b.Want(1, "plan", b.Scroll)
	harness.Says(t, a.Stderr, "planroom.db")

	// One that may read it gets the plan, and writes nothing.
	b.Must(os.Chmod(filepath.Dir(b.Journal), 0o755))
	b.Must(os.Chmod(b.Journal, 0o644))
	tree, journal := b.Print(), journalPrint(b)
	harness.Says(t, b.Want(0, "plan", "--detailed-exitcode", b.Scroll).Stdout, "No changes.")
	harness.Says(t, b.Want(0, "history").Stdout, "web@1")
	b.Want(1, "apply", "--auto-approve", "--name", "other", b.Scroll)
	b.Same("after plan", tree)
	if diff := harness.Difference(journal, journalPrint(b)); diff != "" {
		t.Errorf("another user's plan wrote to the journal:\n%s", diff)
	}
}
