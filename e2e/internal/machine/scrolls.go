package machine

import (
	"fmt"
	"os"

	"golem/e2e/steady"
)

const FailingCheck = "check \"command\" {\n run = [\"false\"]\n timeout = \"1ms\"\n}\n"

// FailsLast makes the leaf of the glyphs before it fail.
const FailsLast = OneAttempt + "command \"fails\" {\n run = [\"false\"]\n undo = [\"true\"]\n}\n"

// Processes is a scroll with a service that has a bundle, and a timer.
func Processes(word, schedule string) string {
	return fmt.Sprintf(`
process "nap" {
  command = ["./run.sh", "infinity"]
  bundle = {
    "run.sh"       = "#!/bin/sh\n. ./lib/words.sh\nexec sleep \"$@\"\n"
    "lib/words.sh" = "WORD=%s\n"
  }
  env    = { PLAIN = "a b%%c", WORD = "%s" }
  limits = { memory = "64M", cpu = "50%%", tasks = 10 }
}
process "tick" {
  command  = ["/bin/echo", "$HOME %%n \"q\" \\ ;", ";", "", "end"]
  schedule = "%s"
}
`, word, word, schedule)
}

// WithAllInstallers reports whether the tests run every script of testdata/installers, and not only the quick ones.
var WithAllInstallers = steady.Programs.Runs() || os.Getenv("GOLEM_INSTALLERS") != ""

const DeployKey = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIHk2p9zqf0b1m3n5o7q9s1u3w5y7a9c1e3g5i7k9m1o3 deploy@desk"
