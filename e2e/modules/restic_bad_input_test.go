package modules

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
)

// unknownKeyServer answers each request as Amazon's S3 answers one with an unknown key id.
const unknownKeyServer = `use IO::Socket::INET;
my $server = IO::Socket::INET->new(LocalAddr => "127.0.0.1:7070", Listen => 5, ReuseAddr => 1) or die $!;
my $body = "<Error><Code>InvalidAccessKeyId</Code><Message>The AWS Access Key Id you provided does not exist in our records.</Message></Error>";
while (my $client = $server->accept) {
  while (<$client>) { last if /^\r$/ }
  print $client "HTTP/1.1 403 Forbidden\r\nConnection: close\r\nContent-Length: ", length $body, "\r\n\r\n$body";
}`

func TestTightDisksAndAWrongKeyGetTrueWordsAndCostNoData(t *testing.T) {
	t.Parallel()
	m := bootWithStore(t, t.TempDir())
	m.Sh(`mkdir /srv/d; mount -t tmpfs -o size=20M none /srv/d; head -c 9M /dev/urandom >/srv/d/large; echo saved >/srv/d/page`)
	declareWithBackup(m, datasetLeaf("d"))
	m.Apply()

	t.Log("a small /tmp and a cut SQLite upload leave the backup whole")
	m.Sh("head -c 8192 /var/lib/golem/planroom.db >/srv/d/attachment; mount -t tmpfs -o size=1M none /tmp")
	harness.SaysAll(t, m.Must("golem-restic", "run"), "/srv/d/attachment begins like a SQLite database", "Backup 1 is whole")
	m.Sh("umount /tmp; cp /srv/d/attachment /srv/d/second")
	backUpWhole(m)

	t.Log("a restore that would fit only into the reserve is refused")
	m.Write("/srv/d/page", "live\n")
	resticRefuses(m, "there is no room in /srv/d: it has", "restore", "latest", "d")
	wantOutput(m, "cat /srv/d/page; ls -A /srv/d | xargs", "live\nattachment large page second\n")
	m.Sh("rm /srv/d/large; golem-restic restore latest d")
	m.Holds("/srv/d/page", "saved\n")

	t.Log("an unknown key id is no lost repository")
	m.Write("/run/server.pl", unknownKeyServer)
	m.Must("systemd-run", "--quiet", "perl", "/run/server.pl")
	m.Until("the server listens", func() bool { return m.Run("bash", "-c", "exec 3<>/dev/tcp/127.0.0.1/7070").Code == 0 })
	m.Write("/etc/golem-restic/env", "export AWS_ACCESS_KEY_ID='mistyped'\nexport AWS_SECRET_ACCESS_KEY='a secret'\n")
	m.Sh("cd /etc/golem-restic; echo s3:http://127.0.0.1:7070/prod >repository; sed -i 's/^directory=.*/directory=/' settings")
	m.Sh("sha256sum </etc/golem-restic/repository >/var/lib/golem-restic/succeeded") // as if the backups had gone there
	said := m.Run("golem-restic", "open").Stderr
	if harness.SaysAll(t, said, "The repository does not open", "Access Key Id", "Check the inputs"); strings.Contains(said, "delete") {
		t.Errorf("golem advises a deletion: %s", said)
	}
}

func TestARestoreLeavesAnExcludedDirectoryAndItsServiceAlone(t *testing.T) {
	t.Parallel()
	m := bootWithStore(t, t.TempDir())
	m.Sh("install -d -o nobody -m 710 /srv/all; cd /srv/all; mkdir mail empty; echo saved | tee page mail/deleted mail/renamed")
	m.Unit("mail.service", "[Service]\nExecStart=sh -c 'exec sleep infinity 7>>/srv/all/mail/log'\n")
	m.Must("systemctl", "start", "mail")
	declareWithBackup(m, datasetLeaf("all", `exclude = ["/srv/all/mail"]`)+"scroll \"mail\" {\ndataset \"mail\" { paths = [\"/srv/all/mail\"] }\n}\n")
	m.Apply()
	m.Sh("golem-restic run; cd /srv/all; echo live >page; rm mail/deleted; mv mail/renamed mail/seen; chmod 700 mail; chown daemon .; chmod 750 .")
	wantOutput(m, "golem-restic restic dump latest /srv/all/mail/deleted", "saved\n")
	const listMail = "find /srv/all/mail -printf '%p %m %T@\\n' | sort; systemctl show -P MainPID mail"
	before := m.Sh(listMail)
	m.Must("golem-restic", "restore", "latest", "all")
	wantOutput(m, listMail, before)
	wantOutput(m, "stat -c '%U %a' /srv/all /srv/all.before-*; cat /srv/all/page; ls -A /srv/all.before-*", "nobody 710\ndaemon 750\nsaved\nempty\npage\n")
}
