package compose

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestNoRunCutsAProjectOffFromItsData(t *testing.T) {
	h := boot(t)
	const text = "services:\n  db: { image: APP, network_mode: none, volumes: [\"./data:/data\", \"./rows.db:/rows.db\"] }\n"
	h.writeProject(text + "  orphan: { image: APP, network_mode: none }\n")
	h.Write(sourceDir+"/rows.db", "a seed\n")
	h.Sh("cp -r " + sourceDir + " /opt/shop; cd /opt/shop; docker-compose up -d 2>&1; sed -i /orphan/d compose.yaml")
	h.writeProject(text)

	h.Declare(shop(`name = "other"`, `dir = "/opt/shop"`))
	harness.Says(t, h.ApplyFails(1), `write name = "shop"`)
	h.Declare(hurried + shop(`dir = "/opt/shop"`))
	harness.Says(t, h.applies(""), "No compose file defines the service orphan")
	h.Sh(`printf 'rows\0' >/opt/shop/rows.db`)
	h.Settled()

	h.Sh("mkdir /srv/shop; mv /opt/shop/data /srv/shop")
	h.Declare(hurried + shop())
	harness.Says(t, h.ApplyFails(1), "has data in /opt/shop/rows.db")
	h.Sh("mv /opt/shop/rows.db /srv/shop")
	h.applies("recreate db")
	harness.Says(t, h.Golem(1, "rollback", "--auto-approve").Stderr, "move its data back")
	h.Holds("/srv/shop/rows.db", "rows\x00")
}

func TestValuesFromOtherFilesTakeEffect(t *testing.T) {
	h := boot(t)
	text := "services:\n  web: { extends: { file: base.yml, service: base }, ports: [\"8080:80\"], environment: [HOSTS] }\n"
	hasEnvSecrets := !strings.HasPrefix(h.Must("docker-compose", "version", "--short"), "1.")
	if hasEnvSecrets {
		text += "  vault: { image: APP, network_mode: none, secrets: [key] }\nsecrets: { key: { environment: KEY } }\n"
	}
	h.writeProject(text)
	h.Write(sourceDir+"/base.yml", "services:\n  base:\n    image: "+machine.StandIn+"\n    env_file: /etc/shop.env\n")
	h.Write("/srv/shop/.env", "HOSTS=old\n")
	declare := func(word, key string) {
		h.Declare(hurried + `file "/etc/shop.env" { content = "WORD=` + word + "\" }\n" + shop(`env = { KEY = "`+key+`" }`))
	}
	declare("first", "1")
	h.Apply()
	declare("second", "1")
	harness.Says(t, h.applies("recreate web"), "change 1 ") // the count of services shows, although a value of env is 1
	h.answers(8080, "one second")

	h.Sh("sed -i s/HOSTS=old/HOSTS=new/ /srv/shop/.env")
	h.applies("recreate web")
	if hasEnvSecrets {
		declare("second", "rotated")
		h.applies("recreate vault")
	}
	h.Destroy()
	h.Holds("/srv/shop/.env", "HOSTS=new\n")

	h.writeProject("services:\n  web: { image: APP, ports: [\"8080:80\"], environment: [WORD=$HOSTS] }\n")
	h.Declare(hurried + shop())
	h.Apply()
	h.Write("/srv/shop/.env", "HOSTS=crash\n") // golem no longer manages this file, so the undo cannot restore it
	h.Write(sourceDir+"/README", "")
	h.Declare(patient + shop())
	h.ApplyFails(3)
	h.answers(8080, "one new")
}
