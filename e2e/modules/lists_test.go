package modules

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// A listedHost takes its scrolls from the lists of an inventory.
type listedHost struct{ *machine.Machine }

// list writes the scrolls, and an inventory that gives them to the host in the order of their names.
func (h listedHost) list(blocks map[string]string) {
	h.T.Helper()
	var paths []string
	for _, name := range slices.Sorted(maps.Keys(blocks)) {
		paths = append(paths, fmt.Sprintf("%q", declareRole(h.Machine, name, blocks[name])))
	}
	h.Write(machine.Site+"/golem.hosts.hcl", fmt.Sprintf("host %q { scrolls = [%s] }\n", strings.TrimSpace(h.Must("hostname")), strings.Join(paths, ", ")))
}

// golem runs a command in the inventory's directory, wants an exit code, and returns the output.
func (h listedHost) golem(code int, line string) string {
	h.T.Helper()
	said := h.Sh(fmt.Sprintf(`cd %s; golem %s 2>&1 && got=0 || got=$?; test $got = %d || { echo "exit $got"; false; }`, machine.Site, line, code))
	h.T.Logf("golem %s\n%s", line, said)
	return said
}

// applySaved applies a saved plan, which is stale unless each scroll's run does just what the first plans have shown.
func (h listedHost) applySaved() string {
	h.T.Helper()
	return h.golem(0, "plan --out /root/plan") + h.golem(0, "apply /root/plan")
}

// processes tells when the servers have started, and when nginx has last reloaded.
func (h listedHost) processes() string {
	return h.Sh("systemctl show -p MainPID -p ExecReload redis-server nginx")
}

func bootWithRedisAndNginx(t *testing.T) listedHost {
	t.Helper()
	h := listedHost{machine.BootFresh(t, "bookworm")}
	h.Sh(`apt-get install -y redis-server nginx; mkdir /etc/redis/conf.d
echo 'include /etc/redis/conf.d/*.conf' >>/etc/redis/redis.conf; systemctl restart redis-server nginx`)
	return h
}

const redisUnit = `service "redis-server" {
  state      = "running"
  restart_on = ["/etc/redis"]
}
`

func redisSetting(name, value string) string {
	return fmt.Sprintf("file \"/etc/redis/conf.d/%s.conf\" { content = \"%[1]s %s\\n\" }\n", name, value)
}

func (h listedHost) redisHas(name, want string) {
	h.T.Helper()
	if got := strings.Fields(h.Must("redis-cli", "config", "get", name)); len(got) != 2 || got[1] != want {
		h.T.Fatalf("Redis has %q, want %s", got, want)
	}
}

func TestRedisAndNginxFollowTheirFilesHoweverTheScrollsAreDivided(t *testing.T) {
	t.Parallel()
	h, draw := bootWithRedisAndNginx(t), rand.New(rand.NewPCG(1, 2))
	divided := func(clients, timeout, page string) map[string]string {
		all := map[string]string{}
		for _, block := range []string{
			redisUnit, redisSetting("maxclients", clients), redisSetting("timeout", timeout),
			`service "nginx" { reload_on = ["/etc/nginx"] }` + "\n",
			`file "/etc/nginx/conf.d/site.conf" { content = "server { listen 8080; return 200 ` + page + `; }\n" }` + "\n",
		} {
			all[string(rune('a'+draw.IntN(3)))] += block
		}
		return all
	}
	runs := func(release int) {
		t.Helper()
		h.redisHas("maxclients", fmt.Sprint(100+release))
		h.redisHas("timeout", fmt.Sprint(100+release))
		h.Until("nginx serves the release", func() bool { return strings.Contains(h.Page(8080), fmt.Sprint("release", release)) })
	}
	release := func(n int) map[string]string {
		return divided(fmt.Sprint(100+n), fmt.Sprint(100+n), fmt.Sprint("release", n))
	}
	h.list(release(0))
	h.golem(0, "apply --auto-approve")
	for n := 1; n <= 3; n++ {
		before := h.processes()
		h.list(release(n - 1))
		if h.applySaved(); h.processes() != before {
			t.Fatalf("a new division has disturbed a server:\n%s%s", before, h.processes())
		}
		h.list(release(n))
		h.applySaved()
		runs(n)
		h.golem(0, "rollback --auto-approve")
		runs(n - 1)

		typo := divided("1 00", fmt.Sprint(100+n), fmt.Sprint("release", n))
		h.list(typo)
		harness.Says(t, h.golem(3, "apply --auto-approve"), "maxclients 1 00")
		h.redisHas("maxclients", fmt.Sprint(100+n-1))
		h.list(release(n))
		h.golem(0, "apply --auto-approve")
		runs(n)
		h.golem(0, "status")
	}
	h.golem(0, "state check")
}

func TestATriggerThatGolem1LeftPendingGetsItsCorrectionFirst(t *testing.T) {
	t.Parallel()
	const released = "0f131158"
	old := machine.ReleasedGolem(t, released)
	h := bootWithRedisAndNginx(t)
	h.CopyIn(old, "/usr/local/bin/released")
	applyAsReleased := func(clients string) {
		h.list(map[string]string{"a": redisUnit, "b": redisSetting("maxclients", clients)})
		h.Sh("chmod +x /usr/local/bin/released; cd " + machine.Site + "; released apply --auto-approve || test $? = 3")
	}
	applyAsReleased("100")
	applyAsReleased("100")
	applyAsReleased("1 01")
	h.list(map[string]string{"a": redisUnit, "b": redisSetting("maxclients", "101")})
	h.golem(0, "apply --auto-approve")
	h.redisHas("maxclients", "101")

	t.Log("the released golem has restarted Redis on the typo")
	applyAsReleased("1 02")
	applyAsReleased("102")
	if h.Active("redis-server") == "active" {
		t.Fatal("Redis still runs")
	}
	h.golem(0, "apply --auto-approve")
	h.redisHas("maxclients", "102")
	h.golem(0, "status")
}

func TestAUnitInARestartLoopGetsALaterScrollsCorrectionFirst(t *testing.T) {
	t.Parallel()
	h := bootWithRedisAndNginx(t)
	h.Write("/etc/systemd/system/redis-server.service.d/patient.conf", "[Service]\nRestartSec=1h\n")
	h.Must("systemctl", "daemon-reload")
	h.list(map[string]string{"a": redisUnit, "b": redisSetting("maxclients", "100")})
	h.golem(0, "apply --auto-approve")
	h.Sh("echo typo >/etc/redis/conf.d/maxclients.conf; ! systemctl restart redis-server")
	h.Is("redis-server activating")

	h.list(map[string]string{"a": redisUnit, "b": redisSetting("maxclients", "101")})
	harness.Says(t, oneLine(h.golem(0, "plan")), "restart redis-server.service")
	h.golem(0, "apply --auto-approve")
	h.redisHas("maxclients", "101")
	h.golem(0, "status")
}

func TestARoleLeavesWithItsPortAndKeepsItsData(t *testing.T) {
	t.Parallel()
	h := listedHost{machine.BootFresh(t, "bookworm")}
	h.AddModules("firewall", "open-port")
	c := h.Client()
	awaitSshd(h.Machine, 22)
	common := map[string]string{"common": useModule("firewall") + `output "port" { value = 6379 }`}
	h.list(map[string]string{"common": common["common"], "redis": `data "scroll" "common" {}
scroll "server" {
  apt "redis-server" {}
  line "/etc/redis/redis.conf" { line = "bind 0.0.0.0" }
` + redisUnit + "}\n" + openPort("redis", "tcp = [data.scroll.common.outputs.port]")})
	h.golem(0, "apply --auto-approve")
	c.Reaches(machine.HostAddress, 6379)
	h.Sh("redis-cli set greeting hello; redis-cli save")

	h.list(common)
	harness.Says(t, h.golem(0, "apply --auto-approve"), "The inventory no longer lists the scroll redis")
	if h.Active("redis-server") == "active" || strings.Contains(h.Must("nft", "list", "ruleset"), "6379") || !h.Exists("/var/lib/redis/dump.rdb") {
		t.Fatalf("Redis is %s, with the rules:\n%s", h.Active("redis-server"), h.Must("nft", "list", "ruleset"))
	}
	h.golem(0, "status")

	h.golem(0, "rollback --auto-approve")
	c.Reaches(machine.HostAddress, 6379)
	harness.Says(t, h.Must("redis-cli", "get", "greeting"), "hello")
}

func TestASplitAMergeAndANewNameKeepAdminsAKeyAndADatabase(t *testing.T) {
	t.Parallel()
	h := listedHost{machine.BootServers(t)}
	h.AddModules("admins")
	h.StartServer("postgresql")
	key := strings.TrimSpace(h.Sh("ssh-keygen -q -t ed25519 -N '' -f /root/ada; cat /root/ada.pub"))
	const stays = "scroll \"rest\" {\n  file \"/etc/%s\" { content = \"\" }\n}\n"
	moving := useModule("admins", fmt.Sprintf("admins = { ada = [%q] }", key)) + `scroll "data" {
  command "key" {
    run     = "ssh-keygen -q -t ed25519 -N '' -f /root/deploy"
    creates = "/root/deploy"
    undo    = "rm /root/deploy /root/deploy.pub"
  }
  database "crm" {
    engine = "postgresql"
    purge  = true
  }
  command "copy" {
    run          = "cat /etc/setting >>/root/copies"
    triggered_by = ["/etc/setting"]
  }
}
`
	setting := func(value string) string {
		return "scroll \"setting\" {\n  file \"/etc/setting\" { content = \"" + value + "\" }\n}\n"
	}
	a, b := fmt.Sprintf(stays, "a"), fmt.Sprintf(stays, "b")
	h.list(map[string]string{"a": a + setting("1") + moving, "b": b})
	h.golem(0, "apply --auto-approve")
	h.SQL("postgresql", "crm", "create table customers as select 'Ada' as name")
	state := func() string {
		return h.Sh("stat -c '%n %i %y' /etc/shadow /etc/passwd /etc/sudoers.d/* /home/ada/.ssh/* /root/deploy /root/copies") + h.SQL("postgresql", "crm", "table customers")
	}
	before := state()
	for _, next := range []map[string]string{
		{"a": a + setting("1"), "b": b + moving},
		{"a": a + setting("1") + moving},
		{"c": a + setting("1") + moving},
	} {
		h.list(next)
		h.golem(0, "apply --auto-approve")
		h.golem(0, "rollback --auto-approve")
		if h.applySaved(); state() != before {
			t.Fatalf("with the scrolls %v:\n%s\nbut before:\n%s", slices.Sorted(maps.Keys(next)), state(), before)
		}
	}

	t.Log("a command follows the file of an earlier scroll, and of a later one")
	for i, next := range []map[string]string{{"a": setting("2"), "c": a + moving}, {"c": a + moving, "d": setting("3")}, {"c": a + moving, "d": setting("4")}} {
		h.list(next)
		h.applySaved()
		h.Holds("/root/copies", "1234"[:i+2])
	}
	h.golem(0, "state check")

	t.Log("the timer deletes no database with its scroll")
	h.list(map[string]string{"d": setting("4")})
	harness.SaysAll(t, h.golem(0, "apply --auto-approve"), "its undo deletes the data of database:", "golem destroy --name c")
	harness.Says(t, h.SQL("postgresql", "crm", "table customers"), "Ada")
}

func TestAProcessComesBackFromAnEarlierScrollsTypoAlthoughItsOwnScrollChanges(t *testing.T) {
	t.Parallel()
	h := listedHost{machine.Boot(t)}
	declare := func(setting, more string) {
		h.list(map[string]string{"common": "", "role": ""})
		h.Write(machine.Site+"/roles/common/main.hcl", `file "/etc/d/c" { content = "`+setting+`" }`)
		h.Write(machine.Site+"/roles/role/main.hcl", `process "d" {
  command    = "! grep -q bad /etc/d/c || exit 1; exec sleep 9999"
  restart    = "no"
  restart_on = ["/etc/d"]
}
`+more)
	}
	declare("good", "")
	h.golem(0, "apply --auto-approve")
	declare("bad", `file "/etc/unrelated" { content = "1" }`)
	said := h.golem(3, "apply --auto-approve")
	if h.Holds("/etc/d/c", "good"); h.Active("d") != "active" || strings.Contains(said, "does not restart") || strings.Contains(said, "Not in effect") {
		t.Errorf("the process is %s after:\n%s", h.Active("d"), said)
	}
}
