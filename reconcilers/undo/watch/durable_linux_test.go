package watch

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"
)

// playListener begins a command whose calls the test announces itself. cut drops what is not on the disk, as a power cut does.
func (b *box) playListener(o Options) (r *recorder, cut func()) {
	s := &session{order: newOrder(b.h, b.log, o)}
	b.check(s.endEarlier())
	r, err := openRecorder(s.order)
	b.check(err)
	b.check(r.log.sync())
	return r, func() {
		b.check(r.log.Truncate(r.log.syncedSize))
		b.check(r.log.Close())
	}
}

// call records the paths of a script and runs it, with no time passing for the log. It reports whether that cost a sync.
func (b *box) call(r *recorder, text string, paths ...string) (synced bool) {
	var targets []target
	for _, p := range paths {
		targets = append(targets, target{path: p})
	}
	before := r.log.syncedSize
	r.log.synced = time.Now().Add(time.Hour)
	b.check(r.originals(process(os.Getpid()), targets, &writers{recorder: r, files: map[string][]process{}}))
	b.sh(text)
	return r.log.syncedSize != before
}

func TestRecoveryFindsAllStagingFilesAfterAPowerCut(t *testing.T) {
	steps := []struct {
		script, paths string
		syncs         bool
		changes       string
	}{
		{"echo 1 >d/a.new", "/d/a.new", true, "/d/a.new - 1"},
		{"echo 2 >d/b.new", "/d/b.new", false, "/d/a.new - 1,/d/b.new - 2"},
		{"echo 3 >d/c.new", "/d/c.new", false, "/d/a.new - 1,/d/b.new - 2,/d/c.new - 3"},
		{"mv d/a.new d/a", "/d/a.new /d/a", false, "/d/a - 1,/d/b.new - 2,/d/c.new - 3"},
		{"mv d/b.new d/b", "/d/b.new /d/b", true, "/d/a - 1,/d/b - 2,/d/c.new - 3"},
		{"mv d/c.new d/c", "/d/c.new /d/c", false, "/d/a - 1,/d/b - 2,/d/c - 3"},
		{"mkdir d/e", "/d/e", true, "/d/a - 1,/d/b - 2,/d/c - 3,/d/e - directory"},
		{"echo 4 >d/e/f.new", "/d/e/f.new", false, "/d/a - 1,/d/b - 2,/d/c - 3,/d/e - directory,/d/e/f.new - 4"},
	}
	for last := range steps {
		t.Run(fmt.Sprint(last), func(t *testing.T) {
			b := newBox(t, "mkdir d; echo 0 >d/older.new; sleep 0.05")
			r, cut := b.playListener(Options{Staged: []string{".new"}})
			for _, s := range steps[:last+1] {
				if synced := b.call(r, s.script, strings.Fields(s.paths)...); synced != s.syncs {
					t.Errorf("%s: synced is %t", s.script, synced)
				}
			}
			b.sh("echo 0 >d/others")
			cut()
			b.wants(strings.Split(steps[last].changes, ",")...)
		})
	}
}

// dpkg gives each file that it replaces a second name, between two renames.
func TestReplacingAFileWhoseOldContentIsLoggedNeedsNoFurtherFsync(t *testing.T) {
	b := newBox(t, "echo old >f")
	r, cut := b.playListener(Options{Staged: []string{".new", ".tmp"}})
	b.call(r, "true", "/f")
	for _, s := range [][]string{{"echo new >f.new", "/f.new"}, {"ln f f.tmp", "/f.tmp"}, {"mv f.new f", "/f.new", "/f"}} {
		if b.call(r, s[0], s[1:]...) {
			t.Errorf("%s costs a sync", s[0])
		}
	}
	cut()
	b.wants("/f old new", "/f.tmp - old")
}

func TestTheLogEntryForANewPathIsSyncedWhileTheCommandIsIdle(t *testing.T) {
	b := newBox(t, "")
	r, cut := b.playListener(Options{})
	b.call(r, "echo 1 >f", "/f")
	r.log.synced = time.Now().Add(-syncEvery)
	b.check(r.tick())
	cut()
	b.wants("/f - 1")
}

// The time of the log tells a recovery until when the command wrote to the files that it had open.
func TestTheMtimeOfTheLogAdvancesWhileTheCommandIsIdle(t *testing.T) {
	b := newBox(t, "echo old >f")
	b.watch(fmt.Sprintf(`exec 3>f; touch -h -d yesterday %[1]q; until [ %[1]q -nt f ]; do sleep 0.1; done`, b.log), Options{})
	b.wants("/f old")
}

func TestRecoveryRereadsAFileIfAPowerCutDamagedItsNewContentInTheLog(t *testing.T) {
	b := newBox(t, "for name in f g h; do echo old >$name; done")
	b.watch("exec 3>f 4>g 5>h; echo one >&3; echo two >&4; echo six >&5", Options{})
	whole, err := os.ReadFile(b.log)
	b.check(err)
	for _, lost := range []string{"one", "two", "six", "one two six"} {
		torn := strings.TrimSuffix(string(whole), `{"end":true}`+"\n")
		for text := range strings.FieldsSeq(lost) {
			torn = strings.ReplaceAll(torn, text+"\n", "\x00\x00\x00\x00")
		}
		b.check(os.WriteFile(b.log, []byte(torn), 0o600))
		b.wants("/f old one", "/g old two", "/h old six")
	}
}

func TestASavedFileCopyDamagedByAPowerCutIsDroppedFromTheLog(t *testing.T) {
	b := newBox(t, "echo one >f; echo two >g; echo six >h")
	b.watch("true", Options{Ahead: []string{"/f", "/g", "/h"}})
	whole, err := os.ReadFile(b.log)
	b.check(err)
	unsynced := string(whole[:strings.Index(string(whole), "six\n")+4])
	b.check(os.WriteFile(b.log, []byte(strings.ReplaceAll(unsynced, "two\n", "\x00\x00\x00\x00")), 0o600))
	if others := b.wants().Others; len(others) != 1 || b.spell(others[0].Before) != "one" {
		t.Errorf("the log has %d originals, want only that of /f", len(others))
	}
}
