package modules

import (
	"slices"
	"testing"

	"golang.org/x/sys/unix"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
	"golem/e2e/steady"
)

// killAtRename runs `golem restic`, and kills it after its n-th rename. Each durable step of the program is a rename.
func killAtRename(m *machine.Machine, n int, args ...string) (wasKilled bool) {
	m.T.Helper()
	m.TraceUntil(append([]string{"restic"}, args...), func(call uint64) bool {
		if slices.Contains([]uint64{unix.SYS_RENAMEAT, unix.SYS_RENAMEAT2}, call) {
			n--
		}
		return n == 0
	})
	return n == 0
}

func TestARestoreThatIsKilledAtAnyStepIsFinishedByTheNextApply(t *testing.T) {
	t.Parallel()
	old := bootWikiWithDatabase(t)
	old.Apply()
	old.Sh(writeWiki)
	old.SQL("postgresql", "shop", "CREATE ROLE reader; SET ROLE shop; CREATE TABLE orders AS SELECT 'a row'; GRANT SELECT ON orders TO reader")
	old.Must("golem-restic", "run")

	m := bootWikiWithDatabase(t, takingOver)
	copyStore(old, m)
	fetchKey(m)
	m.Sh("golem-restic take-over; cp -a /var/lib/golem-restic/pending /root/pending")
	m.Apply()
	for _, item := range []struct{ name, empty, show, want string }{
		{
			"paths", `rm -r /srv/wiki* '/etc/wiki key'; install -d -o wiki /srv/wiki; echo was here >/srv/wiki/page`,
			listWiki + "; cat /srv/wiki.before-restore-*/page; find /srv /etc -name '*.golem-restoring'", old.Sh(listWiki) + "was here\n",
		},
		{
			"postgresql-shop", "cd /; runuser -u postgres -- psql -Xqc 'DROP TABLE orders' shop",
			`psql -XAtc 'TABLE orders' "postgresql://shop:$(golem secret shop-database)@127.0.0.1/shop"`, "a row\n",
		},
	} {
		for step := range steady.Steps(t, 1, 1000) {
			m.Sh(item.empty + "; cd /var/lib/golem-restic; rm -r filled/" + item.name + "; cp -a /root/pending/" + item.name + " pending")
			wasKilled := killAtRename(m, step, "fill", item.name)
			t.Logf("%s, step %d, killed: %t", item.name, step, wasKilled)
			if step == 1 && !wasKilled {
				t.Fatal("the test kills nothing")
			}
			m.Apply("--target", "dataset:"+item.name)
			m.Is("wiki.service active") // the resumed restore starts the units that the killed one has stopped
			wantOutput(m, item.show, item.want)
			if !wasKilled {
				break
			}
		}
	}
	m.Settled()
}

func TestTheFirstRunOfARebuildThatIsKilledAtAnyStepCanBeRepeated(t *testing.T) {
	t.Parallel()
	store := t.TempDir()
	old := bootWiki(t, store)
	old.Must("golem-restic", "run")

	m := bootWithStore(t, store)
	declareWiki(m, takingOver)
	m.Golem(0, "apply", "--auto-approve", machine.Site, "--target", "backup/repository")
	m.Sh("cp -a /var/lib/golem /root/journal")
	// The tracer starts "golem". This one has the inputs that the module gives to the join.
	m.Write("/root/golem", "#!/bin/sh\nRESTORE=latest TAKE_OVER=true FETCHES_KEY=true FINGERPRINT=other exec /usr/local/lib/golem-restic/golem \"$@\"\n")
	m.Sh("install /root/golem $(command -v golem)")
	for step := range steady.Steps(t, 1, 1000) {
		m.Sh("rm -rf /var/lib/golem /var/lib/golem-restic /etc/golem-restic.d /srv/wiki '/etc/wiki key'; cp -a /root/journal /var/lib/golem")
		wasKilled := killAtRename(m, step, "join")
		const apply = "golem apply --auto-approve " + machine.Site + " --target backup/restore"
		m.Sh(apply + " || test $? = 3; " + apply) // the first may have to put the key back
		wantOutput(m, listWiki, old.Sh(listWiki))
		wantOutput(m, "cat /var/lib/golem/*.key", old.Sh("cat /var/lib/golem/*.key"))
		if !wasKilled {
			return
		}
	}
}

func TestABackupThatIsKilledAtAnyStepFailsTheStatusAndTheNextOneGoesOn(t *testing.T) {
	t.Parallel()
	m := bootWiki(t, t.TempDir(), "keep_snapshots = 1")
	m.Write("/etc/golem-restic.d/stopping", "stop wiki\n")
	for step := range steady.Steps(t, 1, 1000) {
		m.Must("systemctl", "reset-failed", "wiki") // systemd limits the rate of starts
		if !killAtRename(m, step, "run") {
			break
		}
		resticRefuses(m, "ended early", "check")
		harness.Says(t, m.Must("golem-restic", "run"), " is whole")
		m.Is("wiki.service active")
	}
	m.Reboot()
	backUpWhole(m)
	wantOutput(m, "golem-restic list | wc -l", "1\n")
}
