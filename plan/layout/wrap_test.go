package layout

import (
	"slices"
	"strings"
	"testing"
)

// TestALongPathWrapsAfterASlash: what is put together again is the path.
func TestALongPathWrapsAfterASlash(t *testing.T) {
	for text, want := range map[string][]string{
		"/etc/nginx/sites-available/example.org.conf": {"/etc/nginx/", "sites-available/", "example.org.conf"},
		"line:/etc/hosts:10.0.0.5 db.internal":        {"line:/etc/", "hosts:10.0.0.5 ", "db.internal"},
		"/a/" + strings.Repeat("x", 30):               {"/a/xxxxxxxxxxxxx", strings.Repeat("x", 16), "x"},
		"short":                                       {"short"},
	} {
		if got := hardWrap(text, 16); !slices.Equal(got, want) || strings.Join(got, "") != text {
			t.Errorf("%s: %q, want %q", text, got, want)
		}
	}
}

func TestANameThatFitsOnALineIsNotSplit(t *testing.T) {
	for text, want := range map[string][]string{
		"service:my-backup.timer":   {"service:", "my-backup.timer"},
		"file:/a/dovecot-sql.conf":  {"file:/a/", "dovecot-sql.conf"},
		"because of /etc/hosts":     {"because of ", "/etc/hosts"},
		"apt:libapache2-mod-php8.2": {"apt:libapache2-m", "od-php8.2"},
	} {
		if got := hardWrap(text, 16); !slices.Equal(got, want) {
			t.Errorf("%s: %q, want %q", text, got, want)
		}
	}
}
