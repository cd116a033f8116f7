package manual

import (
	"fmt"
	"strings"
	"testing"

	"golang.org/x/crypto/bcrypt"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

const wikiProject = `services:
  app:
    image: ` + machine.StandIn + `
    environment: [DB_PASSWORD]
    volumes: ["db:/data"]
    network_mode: none
  proxy:
    image: ` + machine.StandIn + `
    volumes: ["./conf:/conf:ro"]
    network_mode: none
volumes: { db: {} }
`

func TestTheGuideToContainersWorksAsPasted(t *testing.T) {
	machine.NeedCompose(t)
	t.Parallel()
	m := machine.BootRegistry(t)
	page := openPage(t, "../../docs/containers.md")
	const inSite, newer = "cd " + machine.Site + "\n", machine.Registry + "/app:2"
	m.Write(machine.Site+"/wiki/compose.yaml", wikiProject)
	m.Write(machine.Site+"/wiki/conf/nginx.conf", "one\n")
	m.Declare(page.snippet("project"))
	paste(m, inSite+"golem apply")
	paste(m, page.snippet("logs"))

	m.PushImage(machine.StandIn, "moved")
	harness.Says(t, paste(m, inSite+page.snippet("pull")), "recreate app: a new image of")

	m.PushImage(newer, "two")
	requireLogin(m, "deploy", "open-sesame")
	harness.Says(t, m.Run("docker", "pull", newer).Stderr, "no basic auth credentials")
	local := strings.NewReplacer("registry.example.org", machine.Registry, "wiki:1.41", machine.StandIn, "wiki:1.42", newer, "2 of 4", "2")
	m.Write(machine.Site+"/wiki/compose.yaml", strings.Replace(wikiProject, machine.StandIn, newer, 1))
	m.Write(machine.Site+"/wiki/conf/nginx.conf", "two\n")
	m.Declare(local.Replace(page.snippet("login")) + page.snippet("project"))
	harness.Says(t, m.Apply("--var", "registry_password=open-sesame").Stdout, local.Replace(page.snippet("plan")))
	m.Golem(0, "destroy", "--auto-approve", "--name", "web")

	m.Sh("cp -r " + machine.Site + "/wiki /opt; cd /opt/wiki; docker-compose up -d 2>&1")
	m.Declare(page.snippet("takeover"))
	harness.SaysAll(t, m.Apply().Stdout, "takes over the running project", "no service is touched")

	upgradePostgreSQL(t, m, page.snippet("upgrade"))
}

// upgradePostgreSQL follows the guide's recipe. Both images have the host's version, so the test relabels the old data.
func upgradePostgreSQL(t *testing.T, m *machine.Machine, recipe string) {
	t.Helper()
	m.Sh("golem destroy --auto-approve --name web; cd /opt/wiki; docker-compose down --volumes --timeout 0 2>&1")
	m.ImportPostgreSQL("postgres:12", "postgres:17")
	declare := func(image, volume string) {
		m.Write(machine.Site+"/wiki/compose.yaml", fmt.Sprintf(`services:
  app: { image: %q, network_mode: none }
  db: { image: %q, network_mode: none, volumes: ["%s:/var/lib/postgresql/data"], healthcheck: { test: [CMD, pg_isready], interval: 1s, retries: 300 } }
volumes: { %[3]s: {} }
`, machine.Registry+"/app:2", image, volume))
		m.Declare(`compose "wiki" { source = "wiki" }`)
	}
	sql := func(text string) string {
		return m.Sh(`cd /srv/wiki; docker-compose exec -T db psql -qAt -c "` + text + `"`)
	}
	declare("postgres:12", "db")
	m.Apply()
	sql(`CREATE ROLE editor; CREATE TABLE pages AS SELECT 'saved' AS \"system_user\"`)

	const version = "/var/lib/docker/volumes/wiki_db/_data/PG_VERSION"
	declare("postgres:17", "db")
	m.Sh("cp " + version + " /root/version; echo 12 >" + version)
	refusal := m.ApplyFails(1)
	harness.Says(t, refusal, "gets PostgreSQL 17, which cannot read its data of version 12")
	declare(strings.TrimPrefix(harness.Cures(t, refusal)[0], "  image: "), "db")
	m.Apply()
	declare("postgres:17", "db17")
	if plan := m.Plan(); strings.Contains(plan, "gets PostgreSQL") {
		t.Errorf("the plan objects to a new volume:\n%s", plan)
	}
	m.Sh("cat /root/version >" + version)

	harness.Says(t, paste(m, recipe), "The data is in the new volume.")
	image := "postgres:" + strings.TrimSpace(m.Read("/root/version")) // both images have Debian's server, and the name must tell its version
	m.Must("docker", "tag", "postgres:17", image)
	declare(image, "db17")
	m.Apply()
	harness.Says(t, sql("INSERT INTO pages VALUES ('new'); TABLE pages"), "saved\nnew\n")
	m.Golem(0, "rollback", "--auto-approve")
	harness.Says(t, sql("SELECT count(*) || ' page' FROM pages"), "1 page")
}

// requireLogin makes the host's registry private.
func requireLogin(m *machine.Machine, user, password string) {
	m.T.Helper()
	const config = "/etc/docker/registry/config.yml"
	hash, err := bcrypt.GenerateFromPassword([]byte(password), bcrypt.MinCost)
	m.Check(err)
	m.Write("/etc/docker/registry/htpasswd", user+":"+string(hash)+"\n")
	m.Write(config, m.Read(config)+"auth: {htpasswd: {realm: test, path: /etc/docker/registry/htpasswd}}\n")
	m.Must("systemctl", "restart", "docker-registry")
	m.Until("the registry listens", func() bool { return m.Run("busybox", "wget", "-qO-", "http://"+machine.Registry).Code == 0 })
}
