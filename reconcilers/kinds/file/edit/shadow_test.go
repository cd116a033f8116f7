package edit

import (
	"fmt"
	"strings"
	"testing"

	"golem/scrolls"
)

func TestALineHasAHarmOnlyIfAnEarlierOneWinsWithAnotherResult(t *testing.T) {
	const hosts, hba = "/etc/hosts", "/etc/postgresql/15/main/pg_hba.conf"
	for _, c := range []struct{ file, above, line, want string }{
		{hosts, "10.0.0.9 MQ # old", "10.0.0.1 mq", "match = "},
		{hosts, "127.0.0.1 localhost mq", "10.0.0.1 mq", "before = "},
		{hosts, "127.0.1.1 mq", "10.0.0.1 mq", "doubtful: true"},
		{hba, "local all all scram-sha-256", "local shop shop md5", "doubtful: true"},
		{hba, "local all all md5", "local shop shop reject", "doubtful: false"},
		{hosts, "::1 mq", "10.0.0.1 mq", ""},
		{hosts, "10.0.0.1 mq other", "10.0.0.1 mq", ""},
		{hosts, "# 10.0.0.9 mq", "10.0.0.1 mq", ""},
		{hosts, "10.0.0.9 mq.internal", "10.0.0.1 mq", ""},
		{hba, "local all all peer", "local shop shop md5", "line 1: local all all peer;"},
		{hba, "host all all 10.0.0.0/8 ldap ldapbindpasswd=hunter2", "hostssl a,b shop 10.1.0.0 255.255.0.0 md5", "10.0.0.0/8 ldap;"},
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
		harmIn := func(content string, glyphs ...*scrolls.Glyph) (text string) {
			for _, h := range NewShadows(c.file, content, glyphs, nil).Harms(g) {
				text += fmt.Sprintf("%s; %s; doubtful: %v", h.What, h.Advice(), h.IsDoubtful)
			}
			return text
		}
		content := c.above + "\n" + c.line + "\n"
		if got := harmIn(content); !strings.Contains(got, c.want) || (c.want == "" && got != "") {
			t.Errorf("%q below %q gets %q, want %q", c.line, c.above, got, c.want)
		}
		if got := harmIn(c.line + "\n" + c.above + "\n"); got != "" {
			t.Errorf("%q above %q gets %q", c.line, c.above, got)
		}
		other := &scrolls.Glyph{Kind: "line", Attrs: scrolls.Attrs{"path": c.file, "line": c.above}}
		if got := harmIn(content, other, g); (got != "") != (c.file == hba && c.want != "") {
			t.Errorf("%q below the declared %q gets %q", c.line, c.above, got)
		}
	}
}
