package enginetest

import (
	"io/fs"
	"path"
	"strings"
	"testing"

	"golem/reconcilers/host"
	"golem/reconcilers/testkit/applytest"
	"golem/reconcilers/testkit/fake"
	"golem/reconcilers/testkit/laws"
)

func TestAFailedRunQuotesTheDenialOfSELinux(t *testing.T) {
	const denial = `type=AVC msg=audit(1.2:3): avc:  denied  { read } for  pid=9 comm="nginx" name="index.html" dev="vda" ino=7 ` +
		`scontext=system_u:system_r:httpd_t:s0 tcontext=unconfined_u:object_r:var_t:s0 tclass=file permissive=`
	h := newKernelHost(t)
	h.probe = func() fake.Answer {
		h.log(denial+"0", strings.Replace(denial, "pid=9", "pid=10", 1)+"0", strings.Replace(denial, "nginx", "tolerated", 1)+"1")
		return fake.Answer{Code: 1}
	}
	_, said := h.apply(applytest.FileGlyph("/etc/other", "x"))
	applytest.Says(t, said, `kernel: SELinux avc: denied { read } for comm="nginx" name="index.html" scontext=system_u:system_r:httpd_t:s0`)
	if strings.Count(said, "avc:") != 1 {
		t.Errorf("the report repeats a denial, or quotes one of permissive mode:\n%s", said)
	}
}

func TestTheReportNamesThePathsThatGotNoSELinuxLabel(t *testing.T) {
	h := newKernelHost(t)
	h.WriteFile(t, "/sys/fs/selinux/enforce", "1")
	h.Arrange = func(opened *host.Host) {
		laws.Programs(opened, func(c host.Command) (fake.Answer, bool, error) {
			if path.Base(c.Argv[0]) == "matchpathcon" {
				return fake.Answer{}, true, fs.ErrNotExist
			}
			return fake.Answer{}, true, nil
		})
	}
	_, said := h.apply(applytest.FileGlyph("/etc/other", "x"))
	applytest.Says(t, said, "golem could not set the SELinux label of /etc/other", "install policycoreutils")
}
