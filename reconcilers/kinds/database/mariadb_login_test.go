package database

import (
	"reflect"
	"testing"
)

func TestOnlyTheLoginIsTakenFromTheOptionFiles(t *testing.T) {
	got := parseMariaLogin("--socket=/run/a.sock\n--password=old\n--tee=/tmp/log\n--user=ann\n--pass=two\nlines=\n" +
		"--loose_ssl_ca=/etc/ca\n--skip-ssl\n--html\n--init-command=SET @a = 1\n--pager=less\n--password\n")
	want := mariaLogin{[]string{"--socket=/run/a.sock", "--user=ann", "--loose_ssl_ca=/etc/ca", "--skip-ssl"}, "two\nlines="}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
