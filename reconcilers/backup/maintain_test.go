package backup

import (
	"os"
	"slices"
	"strings"
	"testing"

	"golem/reconcilers/data/restic"
	"golem/reconcilers/data/series"
	"golem/reconcilers/system/stopped"
)

func TestARepositoryIsCalledDamagedOnlyIfResticHasReadIt(t *testing.T) {
	const verdict = "repository contains errors"
	r := newShop(t)
	r.restic.fails = map[string]error{"Check": resticError(1, "dial tcp 192.0.2.1:443: connect: connection refused", verdict)}
	r.hides(r.refuses("The backup was made, but the repository could not be checked", "run"), "new repository")
	r.refuses("connection refused", "check")
	r.restic.fails["Check"] = resticError(1, "Pack ID does not match, want 1a2b, got 3c4d", verdict)
	r.refuses("The repository is damaged", "run")
	r.restic.fails = nil
	r.run("run")
	r.run("run")
	if want := []string{"2/7", "3/7", "1/1", "4/7", "1/1", "5/7"}; !slices.Equal(r.restic.checkedParts, want) {
		t.Errorf("restic has checked the parts %v, want %v", r.restic.checkedParts, want)
	}
}

func TestOnlyAFullRepositoryGetsTheAdviceToExpire(t *testing.T) {
	r := newShop(t)
	for line, want := range map[string]string{
		"write /mnt/store/data/1a: no space left on device":                                 "lower keep_snapshots",
		"write " + restic.CacheDir + "/tmp/restic-temp-pack-1: no space left on device":     "restic lacks room for its own files",
		`Save(<data/1a>) returned error, retrying: Write: sftp: "Failure" (SSH_FX_FAILURE)`: "Look at its free space",
	} {
		r.restic.fails = map[string]error{"Backup": resticError(1, line)}
		if message := r.refuses(want, "run"); want != "lower keep_snapshots" {
			r.hides(message, "expire")
		}
		if !r.units.isRunning["shop"] {
			t.Errorf("the shop stays down after %q", line)
		}
	}
}

func TestAWrongKeyOrPasswordIsNoReasonToStartAnew(t *testing.T) {
	r := newShop(t)
	r.run("run")
	for want, err := range map[string]error{
		"Check the inputs repository": resticError(1, "unable to open config file: Stat: The AWS Access Key Id you provided does not exist in our records"),
		"Check the input password":    resticError(12, "wrong password or no key found"),
	} {
		r.restic.fails = map[string]error{"Snapshots": err}
		r.hides(r.refuses(want, "open"), "delete")
	}
	r.restic.exists = false
	r.refuses("The repository with this host's backups is gone", "open")
}

func TestVanishedSnapshotsFailTheCheckUntilAPersonHasSeenThat(t *testing.T) {
	r := newShop(t)
	r.run("run")
	r.restic.snapshots = nil
	r.refuses("have vanished from the repository", "run")
	r.says(r.run("run"), "Backup 2 is whole")
	r.refuses("have vanished from the repository", "check")
	r.must(os.Remove(r.root + stopped.BackupStateDir + "/" + leftOutFile))
	r.run("check")
}

func TestASnapshotWithTheTagKeepNeverExpires(t *testing.T) {
	r := newShop(t)
	r.settings.keep = []string{"--keep-last=1"}
	r.run("run")
	first := r.restic.whole()[0]
	tagged, _ := series.FromTags(append(first.Tags(), "keep"))
	first.IsKept = tagged.IsKept
	r.run("run")
	r.run("run")
	r.says(r.run("expire"), "0 snapshots expired. The repository has 2.")
	if listed := linesOf(r.run("list")); len(listed) != 2 || !strings.HasPrefix(listed[0], first.ID) || !strings.HasSuffix(listed[0], "  keep") {
		t.Errorf("the snapshots are %q", listed)
	}
}
