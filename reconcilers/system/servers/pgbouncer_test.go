package servers

import (
	"strings"
	"testing"
)

func TestOnlyAValueThatNoFileHasIsAnOperatorsSET(t *testing.T) {
	before := iniSyntax("", "pool_mode = Transaction\nserver_lifetime = 1234567.8\nmax_client_conn = 200\n")
	after := iniSyntax("", "max_client_conn = 300\n")
	for row, want := range map[string]bool{
		"pool_mode|transaction|session|yes":      false,
		"pool_mode|statement|session|yes":        true,
		"server_lifetime|1.23457e+06|3600.0|yes": false,
		"query_wait_timeout|120|120.0|yes":       false,
		"query_wait_timeout|5|120.0|yes":         true,
		"max_client_conn|300|100|yes":            false,
		"max_client_conn|77|100|yes":             true,
		"listen_port|6433|6432|no":               false,
		"verbose|1||yes":                         false,
	} {
		if got := pgbouncerDiffers(strings.ReplaceAll(row, "|", "\x00")+"\n", before, after); got != want {
			t.Errorf("%s differs: %t", row, got)
		}
	}
}
