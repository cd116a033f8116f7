package sandbox

import "testing"

// confinedServer stays up only if it has its env, no capabilities, and a read-only /etc.
const confinedServer = `test "$KEY" = value
grep -q 'CapBnd:.0*$' /proc/self/status
grep -q ' /etc ro,' /proc/self/mountinfo
exec sleep 1d
`

func TestAConfinedApplicationPassesATest(t *testing.T) {
	w := boot(t)
	w.MustAsDev("golem add app")
	w.write("code/server.sh", confinedServer)
	w.declare(`name = "shop"
scroll "shop" {
  source  = "./modules/app"
  name    = "shop"
  archive = { source = "code" }
  command = ["sh", "-e", "server.sh"]
  env     = { KEY = "value" }
}`)
	w.testJSON(0, "apply plan restart check plan destroy")
}
