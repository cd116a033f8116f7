package modules

import (
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// migratingProject has its version in the host's .env. It migrates its data at each start, and refuses newer data.
const migratingProject = `scroll "shop" {
  compose "shop" {
    content = <<-EOT
      services:
        web:
          image: "shop:$${VERSION}"
          env_file: [.env]
          network_mode: none
          stop_grace_period: 0s
          volumes: ["./data:/data"]
          command: [/busybox, sh, -c, 'read schema </data/schema; [ $$schema -le $$VERSION ] && echo $$VERSION >/data/schema && exec /busybox sleep 9999']
    EOT
  }
}
`

func bootMigratingProject(t *testing.T, store string, inputs ...string) *machine.Machine {
	t.Helper()
	createCheapRepository(t, store+"/prod")
	m := machine.BootWithData(t, "--bind="+store+":/mnt/store")
	m.Sh(`for v in 1 2; do tar -C /bin -cf - busybox | docker import --change "ENV BUILD=$v" - shop:$v; done`)
	inputs = append(inputs, inDirectory, withPassword, `ignore = ["/srv/repo", "/var/lib/postgresql", "/var/lib/mysql"]`)
	m.Declare(hurried + migratingProject + use(m, "backup", "restic", inputs...))
	return m
}

func TestAProjectComesBackWithItsImagesAndItsHostsEnv(t *testing.T) {
	machine.NeedCompose(t)
	t.Parallel()
	store := t.TempDir()
	runs := func(m *machine.Machine, version string) {
		t.Helper()
		m.Until("the data has the version "+version, func() bool { return m.Read("/srv/shop/data/schema") == version+"\n" })
		wantOutput(m, "docker ps --format '{{.Image}}'", "shop:"+version+"\n")
	}
	old := bootMigratingProject(t, store)
	old.Sh("mkdir -p /srv/shop/data; cd /srv/shop; echo 1 >data/schema; echo VERSION=1 >.env; chmod 640 .env")
	old.Apply()
	old.Must("golem-restic", "run")
	old.Write("/srv/shop/.env", "VERSION=2\n")
	old.Apply()
	runs(old, "2")

	said := oneLine(old.Must("golem-restic", "restore", "latest", "compose-shop"))
	harness.SaysAll(t, said, "shop stays stopped", "web has shop:2, not shop:1", "golem rollback")
	wantOutput(old, "docker ps --quiet", "")
	old.Write("/srv/shop/.env", "VERSION=2\n") // as if the scroll had the version, which no restore replaces
	harness.Says(t, oneLine(old.Golem(3, "apply", "--auto-approve", "--no-repeat", machine.Site).Stdout), "somebody restored data")
	old.Golem(0, "rollback", "--auto-approve", "--to", "1") // after a failed apply, an unattended rollback needs its target
	runs(old, "1")
	old.Cut()

	heir := bootMigratingProject(t, store, takingOver)
	restoreByTwoApplies(heir)
	runs(heir, "1")
	wantOutput(heir, "stat -c %a /srv/shop/.env; ls -d /srv/shop*", "640\n/srv/shop\n")
}
