package modules

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// composeFile has a web server that says a word on a port, and a database with a named and an anonymous volume.
func composeFile(port int, command string) string {
	return fmt.Sprintf(`compose = <<-EOT
version: "2.4"
services:
  web: { image: %[1]q, command: [%[2]s], ports: ["127.0.0.1:%[3]d:80"], restart: always }
  db: { image: %[1]q, command: [serve, "80", db], volumes: ["rows:/rows", "/scratch"] }
volumes: { rows: {} }
EOT
`, machine.PodImage, command, port)
}

// bootCompose boots a host where docker runs, and whose archive has what the base modules install.
func bootCompose(t *testing.T) *machine.Machine {
	t.Helper()
	machine.NeedCompose(t)
	m := machine.BootWhole(t)
	m.StartDocker()
	return m
}

// database returns the id of a project's database container, and when it started.
func database(m *machine.Machine, project string) (id, started string) {
	m.T.Helper()
	id, started, _ = strings.Cut(m.Sh("docker inspect --format '{{.Id}} {{.State.StartedAt}}' $(docker ps --quiet --filter name="+project+".db)"), " ")
	return id, started
}

func TestComposeProjectsComeChangeAndGo(t *testing.T) {
	t.Parallel()
	m := bootCompose(t)
	m.AddModules("compose")
	answers := func(port int, want string) {
		t.Helper()
		m.Until(fmt.Sprintf("port %d says %s", port, want), func() bool {
			return strings.TrimSpace(m.Run("/srv/repo/pod/pod", "ask", fmt.Sprint("127.0.0.1:", port)).Stdout) == want
		})
	}
	blog := "scroll \"blog\" {\nsource = \"./modules/compose\"\nproject = \"blog\"\n" + composeFile(8081, `serve, "80", blog`) + "}\n"
	shop := func(command, word string) string {
		return useModule("compose", `project = "shop"`, `env = { WORD = "`+word+`" }`, `restart_on = ["file:/srv/shop/conf/*"]`, composeFile(8080, command))
	}
	const saysWord = `serve, "80", "$${WORD}"`
	found := m.Print()

	m.Declare(useModule("compose", `project = "shop"`)) // as golem add prints it
	m.Apply()
	if m.Exists("/srv/shop") {
		t.Error("there is a project without a compose file")
	}

	m.Declare(shop(saysWord, "one $x #1") + blog)
	if said := m.Apply().Stdout; strings.Contains(said, "one $x") {
		t.Errorf("the run shows a value of env:\n%s", said)
	}
	m.Settled()
	answers(8080, "one $x #1")
	answers(8081, "blog")
	m.Write("/var/lib/docker/volumes/shop_rows/_data/row", "a row\n")
	id, started := database(m, "shop")

	m.Declare(shop(saysWord, "two") + blog)
	m.Apply()
	answers(8080, "two")
	m.Declare(shop(`end, "1"`, "two") + blog)
	harness.Says(t, m.ApplyFails(3), "the service web keeps restarting")
	m.Declare(shop(`"never closed`, "two") + blog)
	harness.Says(t, m.ApplyFails(1), "Compose refuses the project")
	answers(8080, "two")
	if _, now := database(m, "shop"); now != started {
		t.Error("a change of the web server restarted the database")
	}

	conf := "scroll \"conf\" {\nfile \"/srv/shop/conf/a\" { content = \"a\" }\n}\n"
	m.Declare(conf + shop(saysWord, "two") + blog)
	m.Apply()
	if _, now := database(m, "shop"); now == started {
		t.Error("restart_on did not restart the project")
	}

	m.Reboot()
	m.MountTmp()
	answers(8080, "two")
	if now, _ := database(m, "shop"); now != id {
		t.Error("the reboot replaced the database's container, and so its anonymous volume")
	}

	m.Declare(blog)
	m.Apply()
	answers(8081, "blog")
	if left := m.Must("docker", "ps", "--all", "--quiet", "--filter", "name=shop"); left != "" {
		t.Errorf("containers of the removed project stay: %s", left)
	}
	m.Destroy()
	m.Holds("/var/lib/docker/volumes/shop_rows/_data/row", "a row\n")
	m.Sh("systemctl start docker") // as before the reboot
	m.SameButTimes("after destroy", found)
}

func TestAPublishedPortIsClaimed(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	harness.NoError(t, os.CopyFS(filepath.Join(dir, "modules"), os.DirFS(machine.ModulesDir)))
	for ports, code := range map[string]int{
		`80, "2222:22"`:                   1,
		`"127.0.0.1:2222:22/tcp"`:         1,
		`{ published: 2222, target: 22 }`: 1,
		`2222, "2222:22/udp", "10.0.0.1:2222:22", "$PORT:2222", { host_ip: 10.0.0.2, published: 2222, target: 22 }`: 0,
	} {
		file := fmt.Sprintf("compose = %q", "services: { git: { ports: ["+ports+"] } }")
		scroll := useModule("sshd", "port = 2222") + useModule("compose", `project = "git"`, file)
		harness.NoError(t, os.WriteFile(filepath.Join(dir, "main.hcl"), []byte(scroll), 0o644))
		said := harness.Call{}.Must(t, code, "validate", dir).Stderr
		if code != 0 {
			harness.Says(t, said, "tcp:2222")
		}
	}
}

func TestAComposeProjectThatIsDownFailsTheCheckAndComesBack(t *testing.T) {
	t.Parallel()
	m := bootCompose(t)
	m.AddModules("compose")
	const key, quoted = "-----BEGIN-----\n$a\n-----END-----\n", "it's \"a\\n\"\nb"
	declare := func(more string) {
		m.Declare(hurried + useModule("compose", `project = "shop"`, `log_size = "1m"`, machine.OneAttempt, fmt.Sprintf(`env = { KEY = %q, QUOTED = %q }
compose = <<-EOT
version: "2.4"
x-pod: &pod { image: %q, command: [serve, "80"] }
services:
  db: { <<: *pod, container_name: db, environment: { KEY: $KEY, QUOTED: $QUOTED } }
  job: { image: %[3]q, command: [end, "0"] }
  %s
EOT`, key, quoted, machine.PodImage, more)))
	}
	inspect := func(name, format string) string { return m.Must("docker", "inspect", "--format", format, name) }
	declare("")
	m.Apply()
	m.Settled() // the job has ended
	if env := inspect("db", "{{range .Config.Env}}<{{.}}>{{end}}"); !strings.Contains(env, "<KEY="+key+">") || !strings.Contains(env, "<QUOTED="+quoted+">") {
		t.Errorf("the container's environment is %q", env)
	}
	harness.Says(t, inspect("db", "{{.HostConfig.LogConfig}}"), "max-size:1m")

	m.Must("systemctl", "stop", "docker")
	harness.Says(t, m.Golem(3, "check").Stdout, "docker.service does not run")
	m.Plan()
	m.Is("docker inactive")
	m.Must("systemctl", "start", "docker")
	m.Until("the project has started with docker", func() bool { return m.Active("compose-shop") == "active" })
	m.Golem(0, "check")

	for harm, message := range map[string]string{"docker stop db": "db: stopped", "docker rm --force db": "db: no container"} {
		m.Sh(harm)
		harness.Says(t, m.Golem(3, "check").Stdout, message)
		m.Apply()
		harness.Says(t, inspect("db", "{{.State.Status}}"), "running")
	}

	id := inspect("db", "{{.Id}} {{.State.StartedAt}}")
	const slow = `web: { <<: *pod, container_name: web, healthcheck: { test: [CMD, /pod, end, "%d"], interval: 15s, retries: 1 } }`
	declare(fmt.Sprintf(slow, 1))
	harness.Says(t, m.ApplyFails(3), "the service web is unhealthy")
	if m.Run("docker", "inspect", "web").Code == 0 {
		t.Error("the container of the failed run stays")
	}
	declare(fmt.Sprintf(slow, 0))
	m.Apply()
	harness.Says(t, inspect("web", "<{{.State.Health.Status}}>"), "<healthy>")
	declare("")
	m.Apply()
	m.Settled()
	harness.Says(t, inspect("db", "{{.Id}} {{.State.StartedAt}}"), id)
}
