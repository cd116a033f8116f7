package containers

import (
	"fmt"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
	"golem/e2e/steady"
)

func TestAContainersAnonymousVolumeKeepsItsData(t *testing.T) {
	t.Parallel()
	m := machine.BootDocker(t)
	rule := func(engine string) machine.Rule {
		return machine.Rule{Name: engine, Test: func(t *testing.T, m *machine.Machine) { keepsItsVolume(t, m, engine) }}
	}
	m.Rules(rule("podman"), rule("docker"))
}

func keepsItsVolume(t *testing.T, m *machine.Machine, engine string) {
	const image = "localhost/rows:1"
	m.Sh("tar -C /srv/repo/pod -cf - pod | " + engine + ` import --change 'ENTRYPOINT ["/pod"]' --change 'VOLUME /data' --change 'VOLUME /unused' - ` + image)
	declare := func(command, more string) {
		m.Declare(fmt.Sprintf(`policy {
  stays_up = "1s"
  retry { max_attempts = 1 }
}
container "db" {
  engine  = %q
  image   = %q
  command = [%s]
  env     = { PASSWORD = sensitive("hush hush") }
}
%s`, engine, image, command, more))
	}
	volumeAt := func(target string) string {
		format := `{{range .Mounts}}{{if eq .Destination "` + target + `"}}{{.Name}}{{end}}{{end}}`
		return strings.TrimSpace(m.Must(engine, "inspect", "--type", "container", "--format", format, "db"))
	}
	declare(`"write", "/data/row", "saved"`, "")
	m.Apply()
	readable := m.Sh("setpriv --reuid=nobody --regid=nogroup --clear-groups grep -rlsF 'hush hush' /var/lib/containers /var/lib/docker || true")
	if readable != "" { // podman has db.sql from Debian 13 on
		t.Errorf("every user can read the password in %s", readable)
	}
	volume := volumeAt("/data")
	hasItsData := func(when string) {
		t.Helper()
		row := m.Sh("cat $(" + engine + " volume inspect --format '{{.Mountpoint}}' " + volumeAt("/data") + ")/row")
		if all := strings.Fields(m.Must(engine, "volume", "ls", "--quiet")); row != "saved" || len(all) != 2 {
			t.Fatalf("after %s, the container has the row %q, and the engine the volumes %q", when, row, all)
		}
	}

	declare(`"env"`, "")
	harness.Says(t, m.Apply().Stdout, "it keeps the anonymous volumes at /data and /unused")
	hasItsData("a change")

	declare(`"serve", "80"`, `command "fails" { run = ["false"] }`)
	m.ApplyFails(3)
	hasItsData("a failed leaf")

	declare(`"serve", "80"`, "")
	s := machine.NewSaboteur(m, engine)
	for _, i := range steady.Some(t, 5, 1) {
		if s.At(1+i, machine.KilledAtEnd, func() { m.Run("golem", "apply", "--auto-approve", machine.Site) }) == "" {
			t.Fatalf("golem has no call %d", 1+i)
		}
		m.Golem(0, "recover")
		hasItsData("a kill")
	}

	m.Declare(`file "/etc/motd" { content = "none" }`)
	harness.Says(t, machine.PlanSection(m.Apply().Stdout, "Data that stays"), volume)
	if all := strings.TrimSpace(m.Must(engine, "volume", "ls", "--quiet")); all != volume {
		t.Errorf("the removal leaves the volumes %q, want only %s", all, volume)
	}
	m.Golem(0, "rollback", "--auto-approve")
	hasItsData("the rollback of its removal")
	m.Destroy()
	m.Must(engine, "volume", "rm", volume)
}
