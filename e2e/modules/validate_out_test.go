package modules

import (
	"regexp"
	"strings"
	"testing"

	"golem/e2e/internal/machine"
)

func TestValidateOutWritesTheFilesOfARealApply(t *testing.T) {
	placeholders := strings.NewReplacer(`\(sensitive value\)`, ".*", `\(unknown value\)`, ".*")
	declaredFile := regexp.MustCompile(`"key": ?"(file|process):([^"]+)"`)
	forEachModule(t, func(t *testing.T, m *machine.Machine, _ string) {
		m.Golem(0, "validate", "--out", "/root/out", machine.Site)
		plan := m.Golem(0, "plan", "--json", machine.Site).Stdout
		m.Apply()
		written, list := m.Sh("mkdir -p /root/out/local; find /root/out/local -type f -printf '/%P\\n'")+"\n", m.Read("/root/out/local.txt")
		t.Log(written)
		for path := range strings.FieldsSeq(written) {
			preview, applied := m.Read("/root/out/local"+path), m.Read(path)
			if !regexp.MustCompile(`(?s)^` + placeholders.Replace(regexp.QuoteMeta(preview)) + `$`).MatchString(applied) {
				t.Errorf("%s is\n%s\nbut its preview is\n%s", path, applied, preview)
			}
			if preview == "(unknown value)" {
				t.Errorf("the preview has nothing of %s", path)
			}
		}
		if !strings.Contains(plan, `"key"`) {
			t.Fatalf("the plan has no keys:\n%s", plan)
		}
		for _, key := range declaredFile.FindAllStringSubmatch(plan, -1) {
			path := key[2]
			if key[1] == "process" {
				path = "/etc/systemd/system/" + key[2] + ".service"
			}
			if !strings.Contains(written, path+"\n") && !strings.Contains(list, "file:"+path+"\n") {
				t.Errorf("the preview lacks %s:\n%s", path, list)
			}
		}
	})
}
