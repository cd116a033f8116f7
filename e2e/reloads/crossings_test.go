package reloads

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
)

func rowOf(name string) server {
	return servers[slices.IndexFunc(servers, func(s server) bool { return s.name == name })]
}

func oneLine(text string) string { return strings.Join(strings.Fields(text), " ") }

func (h serverHost) wantUploadLimit(want string) {
	h.T.Helper()
	h.Until("the upload limit is "+want, func() bool { return strings.Contains(h.look(change{}), "[upload_max_filesize] => "+want) })
}

const phpWithoutTimeout = `sed -i '/^process_control_timeout/d' /etc/php/VERSION/fpm/php-fpm.conf; systemctl restart $UNIT`

func TestOnlyARollbackRepeatsAReloadThatHasBecomeCostly(t *testing.T) {
	t.Parallel()
	h := boot(t, rowOf("PHP-FPM"), phpTimeout)
	for _, limit := range []string{"32M", "64M"} {
		h.Declare(strings.Replace(scrollOf(h.versionsOf(uploadLimit)), "64M", limit, 1))
		h.Apply()
	}
	h.must(phpWithoutTimeout)
	harness.Says(t, oneLine(h.Golem(0, "rollback", "--auto-approve").Stdout), "This rollback repeats the reload of "+h.unit)
	h.wantUploadLimit("32M")

	if losses := h.inUse(trial{}, func() { harness.SaysAll(t, oneLine(h.Destroy().Stdout), "Not in effect", "running request") }); losses != "" {
		t.Errorf("the destroy costs:\n%s", losses)
	}
	h.wantUploadLimit("32M")
	h.Golem(3, "status")
	h.restart()
	h.Golem(0, "status")
}

func TestARepairOfAnEditThatWasNeverLoadedCostsNoRequest(t *testing.T) {
	t.Parallel()
	h := boot(t, rowOf("PHP-FPM"), phpTimeout)
	h.Declare(scrollOf(h.versionsOf(uploadLimit)))
	h.Apply()
	h.must(phpWithoutTimeout + "; sleep 0.1; echo 'upload_max_filesize = 1M' >/etc/php/VERSION/fpm/conf.d/99-site.ini")
	if losses := h.inUse(trial{}, func() { h.Apply("--quiet") }); losses != "" {
		t.Errorf("the repair costs:\n%s", losses)
	}
	h.wantUploadLimit("64M")
	h.Golem(0, "status")
}

func TestAnotherScrollsTriggerIsConsentOverSSH(t *testing.T) {
	t.Parallel()
	h := boot(t, rowOf("PHP-FPM"))
	h.must(`ssh-keygen -q -t ed25519 -N '' -f /root/.ssh/id_ed25519; cp /root/.ssh/{id_ed25519.pub,authorized_keys}
ssh-keyscan 127.0.0.1 >/root/.ssh/known_hosts`)
	h.Write("/root/fleet/golem.hosts.hcl", "host \"web1\" {\n  address = \"ssh://root@127.0.0.1\"\n  scrolls = [\"./base\", \"./app\"]\n}\n")
	h.Write("/root/fleet/base/main.hcl", "name = \"base\"\nfile \"/etc/motd\" { content = \"web1\" }\n")
	h.Write("/root/fleet/app/main.hcl", "name = \"app\"\n"+scrollOf(h.versionsOf(uploadLimit)))
	applyOn := func() harness.Answer { return h.Run(h.argv("cd /root/fleet; golem --on web1 apply --auto-approve")...) }
	losses := h.inUse(trial{}, func() {
		if a := applyOn(); a.Code == 0 || !strings.Contains(oneLine(a.Stdout+a.Stderr), "running request") {
			t.Errorf("exit %d:\n%s%s", a.Code, a.Stdout, a.Stderr)
		}
	})
	if losses != "" {
		t.Errorf("the refused run costs:\n%s", losses)
	}
	h.Write("/root/fleet/base/main.hcl", fmt.Sprintf("name = \"base\"\nservice %q { reload_on = [\"/etc/php\"] }\n", h.unit))
	if a := applyOn(); a.Code != 0 {
		t.Fatalf("exit %d:\n%s%s", a.Code, a.Stdout, a.Stderr)
	}
	h.wantUploadLimit("64M")
}

func TestASettingThatNeedsAStartIsFoundInADownloadAndBesideAWrittenReload(t *testing.T) {
	t.Parallel()
	h := boot(t, rowOf("PostgreSQL"), "systemctl start postgresql")
	file := h.fill("/etc/postgresql/VERSION/main/conf.d/limits.conf")
	const limit, ask = "max_connections = 150\n", `runuser -u postgres -- psql -Atc 'select pg_postmaster_start_time()' -c 'show max_connections'`
	before := h.must(ask)

	written := fmt.Sprintf("file %q { content = %q }\nservice \"postgresql\" { reload_on = [\"/etc/postgresql\"] }\n", file, limit)
	harness.SaysAll(t, oneLine(h.apply(written)), `"max_connections" only at a restart`, `restart_on = ["`+file+`"]`)
	download := h.Downloaded(file, limit, "")
	h.Declare(download)
	harness.SaysAll(t, oneLine(h.ApplyFails(3)), `"max_connections" only at a restart`, `restart_on = ["`+file+`"]`)
	if after := h.must(ask); h.Exists(file) || after != before {
		t.Errorf("the file stays, or the server was restarted:\n%s%s", before, after)
	}

	h.Declare(download + fmt.Sprintf("service \"postgresql\" { restart_on = [%q] }\n", file))
	h.Apply()
	harness.Says(t, h.must(ask), "\n150\n")
}

func TestOnlyTheEntryThatNeedsAStartRestartsTheServerOrWaitsForIt(t *testing.T) {
	t.Parallel()
	h := boot(t, rowOf("PostgreSQL"))
	entry := func(name, value string) string {
		return h.fill(fmt.Sprintf("entry %q {\n path = \"/etc/postgresql/VERSION/main/postgresql.conf\"\n key = %[1]q\n value = %q\n}\n", name, value))
	}
	ask := func(query string) string { return h.must(`cd /; runuser -u postgres -- psql -Atc "` + query + `"`) }
	const startTime = "select pg_postmaster_start_time()"
	buffers := entry("shared_buffers", "64MB")
	refusal := h.apply(entry("work_mem", "32MB") + buffers)
	harness.Says(t, refusal, `in entry "shared_buffers"`)
	h.applyCured(entry("work_mem", "32MB")+buffers, refusal)
	started := ask(startTime)
	h.applyCured(entry("work_mem", "48MB")+buffers, refusal)

	// The entry leaves, and its old value waits for a start. That holds up no other change, and none hides it.
	h.Declare(entry("work_mem", "20MB"))
	harness.SaysAll(t, oneLine(h.Apply().Stdout), "Not in effect", `"shared_buffers"`)
	harness.Says(t, ask("show work_mem"), "20MB")
	rule := h.fill(`line "/etc/postgresql/VERSION/main/pg_hba.conf" { line = "host all app 10.0.0.0/8 scram-sha-256" }`)
	if refusal := h.apply(entry("work_mem", "21MB") + rule); refusal != "" {
		t.Fatal(refusal)
	}
	harness.Says(t, ask("show work_mem"), "21MB")
	harness.Says(t, oneLine(h.Golem(3, "status").Stdout), `"shared_buffers"`)
	if ask(startTime) != started {
		t.Error("the server was restarted")
	}
	h.restart()
	h.Golem(0, "status")
}
