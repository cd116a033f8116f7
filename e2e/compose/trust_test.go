package compose

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestAProjectsSecretsAreNeitherShownNorOpened(t *testing.T) {
	h := boot(t)
	h.writeProject(`services:
  web:
    image: APP
    network_mode: none
    env_file: ["${STAGE:-prod}.env", /etc/shop.env]
    secrets: [key]
secrets: { key: { file: ./key.txt } }
`)
	declare := func(version string) {
		for _, name := range []string{".env", "prod.env", "key.txt"} {
			h.Write(sourceDir+"/"+name, "A=MARK-"+version+"\n")
		}
		h.Write(sourceDir+"/private", "private "+version+"\n")
		h.Write(sourceDir+"/public", "public "+version+"\n")
		h.Sh("chmod 600 " + sourceDir + "/private")
		h.Declare(hurried + `file "/etc/shop.env" { content = "B=MARK-` + version + "\\n\" }\n" + shop())
	}
	h.Sh("mkdir /srv/shop; cd /srv/shop; umask 077; for f in .env prod.env key.txt private; do echo A=MARK-host >$f; done")
	said := ""
	for _, version := range []string{"one", "two"} {
		declare(version)
		said += h.Plan("--json") + h.Plan("--markdown") + h.Plan("--html") + h.Apply("--verbose").Stdout
		h.Sh(`cd /srv/shop; test "$(stat -c %a .env prod.env key.txt | uniq)" = 600`)
	}
	h.Settled()
	h.Sh("echo MARK-by-hand >>/srv/shop/private")
	said += h.Plan("--drift") + h.Golem(0, "history", "--json").Stdout
	harness.SaysAll(t, said, "public two", "not shown: it is sensitive", "1 line removed, 1 added")
	declare("three")
	h.Sh("echo private two >/srv/shop/private")
	if said += h.Plan("--show-sensitive"); strings.Contains(said, "MARK") {
		t.Errorf("a value shows:\n%s", said)
	}
}

func TestAnUnattendedRunLoadsNoFileThatAnotherUserChanged(t *testing.T) {
	h := boot(t)
	const override = "/srv/shop/docker-compose.override.yml"
	declare := func(word string) {
		h.Declare(hurried + `scroll "shop" {
  compose "shop" {
    content = "services: { web: { image: \"` + machine.StandIn + `\", network_mode: none, environment: [WORD] } }"
    env     = { WORD = sensitive("s3cret-` + word + `") }
  }
}
scroll "other" {
  file "/etc/other" { content = "` + word + `" }
}
`)
	}
	writeAsDev := func(text string) { h.Must("runuser", "-u", "dev", "--", "sh", "-c", `echo "$0" >`+override, text) }
	approve := func() {
		h.Plan("--out", "/dev/shm/plan")
		h.Golem(0, "apply", "/dev/shm/plan")
		h.Settled()
	}
	h.Sh("useradd dev; mkdir /srv/shop; echo HOSTS=1 >/srv/shop/.env; chown -R dev /srv/shop")
	declare("one")
	harness.SaysAll(t, h.applies("start web"), "owner dev → root", "/srv/shop/.env is not declared, and the user dev can write it")
	h.Sh(`test "$(stat -c %U:%a /srv/shop/.env)" = root:600`)
	h.Settled()

	writeAsDev("services: { web: { volumes: [/etc/hostname:/mounted:ro] } }")
	harness.Says(t, h.Plan(), override+" is new, and the user dev can write it")
	declare("two")
	h.touches("", func() {
		harness.SaysAll(t, h.ApplyFails(3), "left out until a person approves its plan", override+" is new")
		h.Golem(3, "apply", "--auto-approve", "--again", machine.Site)
	})
	h.Holds("/etc/other", "two")

	h.Plan("--out", "/dev/shm/plan")
	writeAsDev("services: { web: { volumes: [/etc/hosts:/mounted:ro] } }")
	h.touches("", func() { h.Golem(5, "apply", "/dev/shm/plan") })
	h.touches("recreate web", approve)

	writeAsDev("services: { web: { volumes: [/etc/hosts:/mounted:ro] } } # this comment changes no service")
	harness.Says(t, h.ApplyFails(3), override+" has changed")
	h.touches("", approve)

	h.Sh("usermod -aG docker dev")
	writeAsDev("services: { web: { hostname: other } }")
	declare("three")
	h.applies("recreate web")

	h.Destroy()
	h.Sh(`test "$(stat -c %U:%a /srv/shop/.env)" = dev:644`)
	h.Holds("/srv/shop/.env", "HOSTS=1\n")
}
