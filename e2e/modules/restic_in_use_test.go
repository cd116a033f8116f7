package modules

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestAServerThatItsPackageStartsGetsItsRestoredData(t *testing.T) {
	t.Parallel()
	const redis = `scroll "redis" {
  apt "redis-server" {}
  dataset "redis" { paths = ["/var/lib/redis"] }
  service "redis-server" { state = "running" }
}
`
	store := t.TempDir()
	old := bootWithStore(t, store)
	declareWithBackup(old, redis, `paths = ["/home"]`)
	old.Apply()
	old.Sh("useradd -m ada; useradd -m bob; echo saved >/home/ada/page")
	const starts = "systemctl show --value -p InvocationID redis-server"
	backUpRunning := func() {
		t.Helper()
		before := old.Sh(starts)
		backUpWhole(old)
		wantOutput(old, starts, before)
	}
	old.Sh("redis-cli config set save ''; redis-cli set key cached")
	backUpRunning()
	old.Sh("systemctl restart redis-server; redis-cli set key saved; chmod a-w /var/lib/redis")
	resticRefuses(old, "its SAVE fails, so it would lose its keys. To accept such a copy, write stop = [] in the dataset redis.", "run")
	old.Sh("chmod u+w /var/lib/redis")
	declareWithBackup(old, strings.Replace(redis, `{ paths = ["/var/lib/redis"] }`, "{\npaths = [\"/var/lib/redis\"]\nstop = []\n}", 1), `paths = ["/home"]`)
	old.Apply()
	backUpRunning()
	declareWithBackup(old, redis, `paths = ["/home"]`)
	harness.Says(t, oneLine(old.Apply().Stdout), "stop any database server")
	wantOutput(old, "ls /var/lib/redis; redis-cli get key", "saved\n")
	harness.SaysAll(t, old.Must("golem-restic", "run"), "redis-server runs on /var/lib/redis, so it stops for a moment.", " is whole")
	harness.Says(t, old.Sh("userdel -r bob 2>&1; golem-restic restore latest paths"), "bob owns restored files")
	wantOutput(old, "getent shadow bob | cut -d: -f8", "1\n") // a deleted user gets no login

	m := bootWithStore(t, store)
	declareWithBackup(m, redis, takingOver, `paths = ["/home/ada"]`) // a narrower path comes back, too
	fetchKey(m)
	declareWithBackup(m, strings.Replace(redis, `dataset "redis"`, `dataset "keys"`, 1), takingOver, `paths = ["/home/ada"]`)
	harness.SaysAll(t, oneLine(m.ApplyFails(3)), "The snapshot has no data keys, but it has redis", "write its old name")
	if m.Installed("redis-server") != "" {
		t.Error("the server of the renamed dataset is installed")
	}
	declareWithBackup(m, redis, takingOver, `paths = ["/home/ada"]`)
	m.Apply()
	wantOutput(m, "redis-cli get key; cat /home/ada/page; systemctl is-active redis-server", "saved\nsaved\nactive\n")
}

func TestDatasetsOnAHostInUse(t *testing.T) {
	t.Parallel()
	m := bootWithStore(t, t.TempDir())
	m.Unit("first.service", "[Service]\nExecStart=sleep infinity\n")
	m.Unit("second.service", "[Unit]\nRequires=first.service\n[Service]\nExecStart=sleep infinity\n")
	m.Sh(`systemctl start second; mkdir -p /srv/www/sites/wiki; cd /srv/www; echo saved | tee page sites/other sites/wiki/page /run/rows
install -D -o www-data page /root/site/uploads/photo`)
	scroll := datasetLeaf("www", `exclude = ["/srv/*/sites"]`, `stop = ["first", "mistyped"]`) + datasetLeaf("typo") + `scroll "wiki" {
  dataset "wiki" {
    paths = ["/srv/www/sites/wiki"]
    dump  = ["cat", "/run/rows"]
    load  = ["sh", "-c", "cp \"$0\" /run/rows"]
  }
}
`
	declareWithBackup(m, scroll)
	m.Apply()
	saving := "Saving 2 files"
	if machine.Suite == "bullseye" { // restic 0.11 would leave the wiki out
		resticRefuses(m, "Files of wiki are missing: an exclude covers /srv/www/sites/wiki, and restic makes no exceptions before 0.13. Narrow that exclude.", "run")
		declareWithBackup(m, strings.Replace(scroll, "/srv/*/sites", "/srv/*/sites/other", 1))
		m.Apply()
		saving = "Saving 3 files" // both datasets have the wiki's page now
	}
	harness.SaysAll(t, m.Must("golem-restic", "run"), "stop names mistyped", "Dumping wiki", saving, " is whole")
	for _, rule := range []struct{ name, script, want string }{
		{"AnExcludeTakesNoFileOfAnotherDataset", "golem-restic restic ls latest | grep ^/srv/www/sites/ | xargs", "/srv/www/sites/wiki /srv/www/sites/wiki/page\n"},
		{"AUnitThatStoppedWithAnotherStartsAgain", "echo is $(systemctl is-active second)", "is active"},
		{"UploadsBesideAScrollAreNamed", "! golem-restic check 2>&1; rm -r /root/site/uploads", "/root/site/uploads/photo"},
		{"AMistypedPathIsNamed", "! golem-restic check 2>&1", "/srv/typo, which does not exist"},
		{"AnEmptyDumpIsNotWhole", ": >/run/rows; ! golem-restic run 2>&1", "wiki had data, and has none"},
		{"ALoadKeepsThePresentData", "echo live >/run/rows; golem-restic restore latest wiki; cat /run/rows /var/backups/golem-restic/*", "saved\nlive\n"},
		{"AProgramWithAnOpenFileIsNamed", "exec 7>>/srv/www/page; golem-restic restore latest www 7>&-; true", "it has files of www open"},
	} {
		t.Run(rule.name, func(t *testing.T) { harness.Says(t, m.Sh(rule.script), rule.want) })
	}
}
