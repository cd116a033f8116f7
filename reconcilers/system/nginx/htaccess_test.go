package nginx

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"syscall"
	"testing"
)

func TestOnlyAnHtaccessThatDeniesEverythingCounts(t *testing.T) {
	for text, want := range map[string]bool{
		"Require all denied":                                                                  true,
		"\ufeffdeny  from ALL\r\n":                                                            true,
		"Order deny,allow\nDeny from all\n":                                                   true,
		"Deny from all\nAllow from ::1\n":                                                     true,
		"<IfModule mod_authz_core.c>\n\tRequire all denied\n</IfModule>\n":                    true,
		"<Files \"*\">\nRequire all denied\n</Files>\n":                                       true,
		"<FilesMatch \".*\">\nRequire all denied\n</FilesMatch>\n":                            true,
		"<Files a.php>\nRequire all denied\n</Files>\nDeny from all\n":                        true,
		"<Files *.php>\nRequire all denied\n</Files>\n":                                       false,
		"<FilesMatch \"\\.ini$\">\n<IfModule a>\nDeny from all\n</IfModule>\n</FilesMatch>\n": false,
		"<LimitExcept GET>\nRequire all denied\n</LimitExcept>\n":                             false,
		"Require all denied\n<FilesMatch \"\\.css$\">\nRequire all granted\n</FilesMatch>\n":  false,
		"# Require all denied\nRewriteEngine On\n":                                            false,
	} {
		if got := deniesAll(text, false); got != want {
			t.Errorf("%q denies all: %v, want %v", text, got, want)
		}
	}
}

func TestDenyRulesFollowLinksAndGrantsAndEscapeNames(t *testing.T) {
	top := t.TempDir()
	for dir, text := range map[string]string{
		"www": "RewriteEngine On", "www/conf": "Deny from all", "www/conf/deeper": "Deny from all", "www/conf/open": "Require all granted",
		"www/a \"b\";\n": "Deny from all", "shared": "Require all denied", "media/paid": "Require all denied",
	} {
		if err := errors.Join(os.MkdirAll(filepath.Join(top, dir), 0o755), os.WriteFile(filepath.Join(top, dir, ".htaccess"), []byte(text), 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	if err := errors.Join(os.Symlink(top+"/shared", top+"/www/data"), os.Symlink("..", top+"/www/up"), os.Symlink("gone", top+"/www/broken"),
		syscall.Mkfifo(top+"/media/.htaccess", 0o644)); err != nil {
		t.Fatal(err)
	}
	rules, err := DenyRules(map[string]string{"/": top + "/www", "/media/": top + "/media", "/later/": top + "/missing"})
	var got []string
	for _, rule := range regexp.MustCompile(`"\^(.*)\(/\|\\z\)"\) \{ set \S+ (\S+);`).FindAllStringSubmatch(rules, -1) {
		got = append(got, rule[1]+" "+rule[2])
	}
	want := []string{`/a\x20\x22b\x22\x3b\x0a yes`, "/conf yes", `/conf/open ""`, "/data yes", `/later ""`, `/media ""`, "/media/paid yes"}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q (%v), want %q", got, err, want)
	}
	if rules, err := DenyRules(map[string]string{"/": top + "/www/conf/open"}); rules != "" || err != nil {
		t.Errorf("a site without denials gets %q: %v", rules, err)
	}
}
