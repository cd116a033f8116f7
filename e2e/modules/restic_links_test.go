package modules

import (
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

const photosLeaf = `scroll "photos" {
  compose "photos" {
    stop_for_backup = false
    content         = <<-EOT
      services:
        app:
          image: "postgres:host"
          user: root
          network_mode: none
          tmpfs: [/var/lib/postgresql/data]
          volumes: ["/data/photos:/photos"]
          command: [sh, -c, "trap exit TERM; while :; do sleep 0.2; done"]
    EOT
  }
  dataset "library" {
    paths = ["/data/photos/library"]
  }
}
`

func TestAContainersLinkLeadsRootNowhere(t *testing.T) {
	machine.NeedCompose(t)
	t.Parallel()
	m, declare := bootProjectHost(t, t.TempDir())
	m.ImportPostgreSQL()
	m.Write("/data/photos/library/photo", "a photo")
	m.Sh("install -d -m 700 /etc/guard /data/by-hand; echo secret >/etc/guard/secret")
	declare(photosLeaf)
	m.Apply()
	harness.Says(t, m.Must("golem", "restic", "run"), " is whole")

	m.Sh(`docker exec $(docker ps -qf name=photos.app) sh -ec 'rm -r /photos/library; ln -s /etc/guard /photos/library'
docker run --network none -u root -v /data/by-hand:/files postgres:host sh -c 'ln -s /etc/guard /files/link'`)
	const refusal = "a container may have made the link /data/photos/library"
	resticRefuses(m, refusal, "restore", "latest", "library")
	resticRefuses(m, refusal, "run")
	harness.Hides(t, "/etc/guard", m.Sh("golem-restic restic ls latest"))
	for _, link := range []string{"/data/photos/library", "/data/by-hand/link"} {
		declare(photosLeaf + `scroll "more" {` + "\n" + `file "` + link + `/new" { content = "" }` + "\n}\n")
		harness.SaysAll(t, oneLine(m.ApplyFails(1)), "container may have made the link "+link, "declare /etc/guard/new instead")
	}
	wantOutput(m, "stat -c %a /etc/guard; ls -d /etc/guard* /etc/guard/*", "700\n/etc/guard\n/etc/guard/secret\n")

	m.Sh("rm /data/photos/library; golem restic restore latest library")
	wantOutput(m, "cat /data/photos/library/photo", "a photo")
}

func TestAnAdminsLinkInAMountStaysOpenIfAReleasedBackupFollowedIt(t *testing.T) {
	machine.NeedReleased(t)
	machine.NeedCompose(t)
	t.Parallel()
	m, declare := bootProjectHost(t, t.TempDir())
	m.ImportPostgreSQL()
	m.Write("/data/big/library/photo", "a photo")
	m.Sh("mkdir /data/photos; ln -s /data/big/library /data/photos/library")
	m.UseReleased("552d565e")
	declare(photosLeaf)
	m.Sh("cd " + machine.Site + "; rm -r modules/restic; golem add restic") // today's module needs today's golem
	m.Apply()
	harness.Says(t, m.Must("golem", "restic", "run"), " is whole")

	m.Must("umount", "/usr/local/bin/golem")
	declare(photosLeaf)
	m.Apply()
	m.Write("/data/big/library/photo", "spoilt")
	m.Must("golem", "restic", "restore", "latest", "library")
	wantOutput(m, "cat /data/big/library/photo; readlink /data/photos/library", "a photo/data/big/library\n")
	harness.Says(t, m.Must("golem", "restic", "run"), " is whole")
}
