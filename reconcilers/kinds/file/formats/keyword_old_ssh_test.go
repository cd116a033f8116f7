package formats

import (
	"strings"
	"testing"
)

func TestAWordIsSpelledForAllVersionsOfOpenSSHOrIsKnownToBeMisread(t *testing.T) {
	for _, c := range []struct {
		dialect            dialect
		key, word, spelled string
		isMisread          bool
	}{
		{sshServer, "AllowGroups", `CORP\domain users`, `"CORP\domain users"`, false},
		{sshServer, "ChrootDirectory", "/home/o'brien", `"/home/o'brien"`, false},
		{sshServer, "ChrootDirectory", "/a=b", `"/a=b"`, false},
		{sshServer, "SetEnv", "A=b", "A=b", false},
		{sshServer, "ChrootDirectory", "/a#b", "/a#b", true},
		{sshServer, "ChrootDirectory", `a\`, `"a\\"`, true},
		{sshClient, "IdentityFile", "/a#b", "/a#b", false},
		{sshClient, "IdentityFile", `a"b`, `"a\"b"`, true},
		{sshClient, "IdentityFile", `a\\b`, `"a\\\\b"`, true},
		{redisConf, "requirepass", `a\b c#`, `"a\\b c#"`, false},
	} {
		for _, w := range []Wish{{Value: []any{c.word}}, {Word: c.word}, {Word: c.word, Absent: true}} {
			w.Dialect, w.Steps = c.dialect.grammar().Name, []Step{{Name: c.key}}
			editor, _ := EditorOf("keyword")
			text, _, err := editor.Apply([]byte(c.key+" old\n"), w)
			isRefused := w.Word != "" && !w.Absent && strings.Trim(c.spelled, `"`) != c.word // only a value may have escapes
			isWritten := strings.Contains(string(text), " "+c.spelled+"\n")
			if (err != nil) != isRefused || isWritten == (w.Absent || isRefused) {
				t.Errorf("%+v gives %q, %v; the word is spelled %s", w, text, err, c.spelled)
			}
			if got := w.MisreadByOldSSH(); got != (c.isMisread && !w.Absent) {
				t.Errorf("%+v: misread is %t", w, got)
			}
		}
	}
}
