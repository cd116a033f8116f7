package modules

import (
	"errors"
	"os"
	"strings"
	"testing"

	"golem/scrolls"
)

func TestAClientThatIsNoAddressGetsOneMessage(t *testing.T) {
	for _, module := range []string{"postgresql", "mariadb"} {
		dir := t.TempDir()
		must(t, os.CopyFS(dir+"/m", os.DirFS(module)))
		for _, client := range []string{`"web1"`, `""`, "null", `"10.0.0.256"`, `"10.0.0.11/24"`, `"10.0.0.0/33"`, `"10.0.0.%"`, `"10.0.0.1 trust\n"`, `"all"`} {
			_, err := loadWithSecret(t, dir, module, "clients", `["10.0.0.12", `+client+"]", "unused")
			diags, ok := errors.AsType[*scrolls.Diagnostics](err)
			if !ok || len(diags.All) != 1 || !strings.Contains(diags.All[0].Detail, "; not "+client) {
				t.Errorf("%s, %s: %v", module, client, err)
			}
		}
	}
}
