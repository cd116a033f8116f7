package adopt

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// handMadeProjects starts wiki from two files, with a profile and two secrets, and blog from one file in /etc.
const handMadeProjects = `exec 2>&1
run='image: "` + machine.PodImage + `", command: [serve, "80", hello], restart: always'
mkdir -p /opt/wiki/data /etc/blog; cd /opt/wiki
echo DB_PASSWORD=walnut-meadow-7 >.env
cat >docker-compose.yml <<END
services:
  web: { $run, environment: [DB_PASSWORD], volumes: ["./data:/data"] }
  debug: { $run, profiles: [debug] }
  cron:
    <<: { $run, profiles: [jobs], network_mode: none }
    environment:
      API_TOKEN: tangerine-river-9
END
echo 'services: { web: { hostname: wiki } }' >prod.yml
docker-compose -f docker-compose.yml -f prod.yml --profile jobs up -d
cd /etc/blog
printf 'services:\n  web: { %s, network_mode: none, labels: { home: "$${HOME}" } }\n' "$run" >docker-compose.yml
docker-compose up -d
`

func TestRunningComposeProjectsAreAdoptedWithoutARestart(t *testing.T) {
	machine.NeedCompose(t)
	t.Parallel()
	m := machine.BootDocker(t)
	m.Sh(handMadeProjects)
	const starts = "docker inspect --format '{{.Id}} {{.State.StartedAt}} {{.State.Status}}' $(docker ps --all --quiet)"
	found, blogFile := m.Sh(starts), m.Read("/etc/blog/docker-compose.yml")
	lacks := func(text string, parts ...string) {
		t.Helper()
		for _, part := range append(parts, `container "`, `network "`, `file "/etc/blog/`, `file "/opt/wiki/docker-compose.yml"`, "walnut") {
			if strings.Contains(text, part) {
				t.Errorf("%s is in:\n%s", part, text)
			}
		}
	}

	harness.Says(t, m.Golem(1, "adopt", "--print-only", "compose", "none").Stderr, "no such project")
	m.Write("/etc/blog/docker-compose.yml", strings.Replace(blogFile, "hello", "edited", 1))
	harness.Says(t, m.Golem(1, "adopt", "--print-only", "compose", "blog").Stderr, "would recreate the service web")
	m.Write("/etc/blog/docker-compose.yml", blogFile)

	m.Golem(0, "adopt", "--scan", "--out", "/root/host")
	harness.SaysAll(t, m.Read("/root/host/main.hcl"), `compose "blog"`, `compose "wiki"`, `dir = "/opt/wiki"`, `file "/opt/wiki/prod.yml"`,
		`files = ["docker-compose.yml", "prod.yml"]`, `profiles = ["jobs"]`, ".env and data in /opt/wiki")
	lacks(m.Sh("cd /root/host; cat main.hcl files/opt/wiki/*"), "tangerine")
	lacks(m.Read("/root/host/secrets.auto.vars.hcl"))
	m.Golem(0, "apply", "--auto-approve", "--target", "compose:wiki", "/root/host")

	m.Declare(m.Golem(0, "adopt", "--name", "web", "compose", "blog").Stdout)
	m.Settled()
	m.Holds("/etc/blog/docker-compose.yml", blogFile)
	if now := m.Sh(starts); now != found {
		t.Errorf("the containers were\n%s\nand are\n%s", found, now)
	}

	// The module of golem 1.2 declares a project's unit as a file.
	m.Write("/root/old.hcl", "name = \"old\"\nfile \"/etc/systemd/system/compose-old.service\" { content = \"[Service]\\nExecStart=/bin/true\\n\" }\n")
	m.Golem(0, "apply", "--auto-approve", "/root/old.hcl")
	m.Sh("cp -r /etc/blog /srv/old; cd /srv/old; docker-compose up --no-start 2>&1")
	lacks(m.Golem(0, "adopt", "--scan").Stdout, `compose "`, "adopt compose", "compose-wiki", "compose-blog", "/opt/wiki (no package")
}
