package fleet

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
)

func TestAMissingAgeKeyIsToldBeforeAnyLogin(t *testing.T) {
	t.Parallel()
	o := threeTrees(t)
	o.files("secrets.age", "age-encryption.org/v1\n", "golem.hosts.hcl", "host \"web1\" { var_files = [\"secrets.age\"] }\nhost \"web2\" {}\n")
	harness.Says(t, o.apply(1, "web1").Stderr, "secrets.age: it is encrypted, and no key was given")
	if logins := o.Read("logins"); logins != "" {
		t.Errorf("golem logged in to %s", logins)
	}
	ended(t, o.apply(3, "web1,web2", "--json"), "web1=failed web2=settled") // a host that needs no key goes on
}

func TestANamedScrollWithoutSecretsNeedsNoAgeKey(t *testing.T) {
	t.Parallel()
	o := threeTrees(t)
	o.files("secrets.age", "age-encryption.org/v1\n", "golem.hosts.hcl", "host \"web1\" {\n  scrolls = [\"blog\", \"shop\"]\n  var_files = [\"secrets.age\"]\n}\n",
		"blog/main.hcl", "name = \"blog\"\nfile \"/etc/blog\" { content = \"a\" }\n", "shop/main.hcl", "name = \"shop\"\nvariable \"token\" { sensitive = true }\n")
	harness.Says(t, o.apply(1, "web1", "--name", "shop").Stderr, "secrets.age: it is encrypted, and no key was given")
	if logins := o.Read("logins"); logins != "" {
		t.Errorf("golem logged in to %s", logins)
	}
	a := o.apply(0, "web1", "--name", "blog")
	harness.Says(t, a.Stdout+a.Stderr, "secrets.age is skipped")
	o.has("web1", "etc/blog", "a")
}

func TestTheCommandsThatAHostSuggestsHaveOn(t *testing.T) {
	t.Parallel()
	o := threeTrees(t)
	const reach = " --state state/planroom.db --root tree "
	o.apply(0, "web1,ana@web2")
	harness.Says(t, o.want(3, "web1,ana@web2", "rollback", "--auto-approve").Stderr, "golem --on web1,ana@web2"+reach+"rollback --to REV")
	o.Write("hosts/web1/tree/etc/one", "by hand\n")
	harness.Says(t, o.apply(0, "web1").Stdout, "golem --on web1"+reach+"backups show 1")
}

func TestAnErrorThatSeveralHostsHaveIsToldOnce(t *testing.T) {
	t.Parallel()
	o := threeTrees(t)
	o.files("main.hcl", `name = "one"
policy {
  retry { max_attempts = 1 }
}
file "/etc/one" {
  content  = "1"
  validate = ["sh", "-c", "echo 2031/01/02 03:04:05 [emerg] $$#$$: unknown word in $0 >&2; exit 1", "%s"]
}
`)
	said := o.apply(3, "web1,web2,db1", "--quiet", "--batch", "100%").Stdout
	harness.Says(t, said, "web1, web2 and db1, one, file:/etc/one: validate")
	if n := strings.Count(said, "unknown word in /etc/one"); n != 2 {
		t.Errorf("the error is told %d times, and not once in the report and once below the table:\n%s", n, said)
	}
}
