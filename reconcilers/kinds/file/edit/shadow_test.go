package edit

import (
	"strings"
	"testing"

	"golem/scrolls"
)

func TestALineGetsAWarningOnlyIfAnEarlierOneWinsWithAnotherResult(t *testing.T) {
	const hosts, hba = "/etc/hosts", "/etc/postgresql/15/main/pg_hba.conf"
	for _, c := range []struct{ file, above, line, want string }{
		{hosts, "10.0.0.9 MQ # old", "10.0.0.1 mq", "write match"},
		{hosts, "127.0.0.1 localhost mq", "10.0.0.1 mq", "write before"},
		{hosts, "::1 mq", "10.0.0.1 mq", ""},
		{hosts, "10.0.0.1 mq other", "10.0.0.1 mq", ""},
		{hosts, "# 10.0.0.9 mq", "10.0.0.1 mq", ""},
		{hosts, "10.0.0.9 mq.internal", "10.0.0.1 mq", ""},
		{hba, "local all all peer", "local shop shop md5", "line 1: local all all peer."},
		{hba, "host all all 10.0.0.0/8 ldap ldapbindpasswd=hunter2", "hostssl a,b shop 10.1.0.0 255.255.0.0 md5", "10.0.0.0/8 ldap."},
		{hba, "host all all all reject", "host shop shop db.example md5", "line 1"},
		{hba, "local all all md5", "local shop shop md5", ""},
		{hba, "local all postgres peer", "local shop shop md5", ""},
		{hba, "local all all peer", "local replication shop md5", ""},
		{hba, "local all all peer", "host shop shop ::1/128 md5", ""},
		{hba, "hostssl all all all cert", "host shop shop ::1/128 md5", ""},
		{hba, "host all all 127.0.0.1/32 trust", "host shop shop 0.0.0.0/0 md5", ""},
		{"/etc/other", "10.0.0.9 mq", "10.0.0.1 mq", ""},
	} {
		g := &scrolls.Glyph{Kind: "line", Attrs: scrolls.Attrs{"path": c.file, "line": c.line}}
		content := []byte(c.above + "\n" + c.line + "\n")
		if got := NewShadows(c.file, content, nil).Warning(g); !strings.Contains(got, c.want) || (c.want == "" && got != "") {
			t.Errorf("%q below %q gets %q, want %q", c.line, c.above, got, c.want)
		}
		if got := NewShadows(c.file, []byte(c.line+"\n"+c.above+"\n"), nil).Warning(g); got != "" {
			t.Errorf("%q above %q gets %q", c.line, c.above, got)
		}
		other := &scrolls.Glyph{Kind: "line", Attrs: scrolls.Attrs{"path": c.file, "line": c.above}}
		if got := NewShadows(c.file, content, []*scrolls.Glyph{other, g}).Warning(g); got != "" {
			t.Errorf("%q below the declared %q gets %q", c.line, c.above, got)
		}
	}
}
