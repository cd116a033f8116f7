package fleet

import (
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
