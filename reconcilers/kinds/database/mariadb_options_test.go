package database

import "testing"

func TestTheLastServerOptionDecidesWhetherMariaDBOffersTLS(t *testing.T) {
	const old, cert = 101100, "ssl-cert = \"/c.pem\"\n"
	for _, c := range []struct {
		options string
		version int
		want    bool
	}{
		{"[mysqld]\n#" + cert, old, false},
		{"[mysqld]\n" + cert, old, true},
		{"[mysqld]\n[client]\n" + cert, old, false},
		{"[mariadb-10.11]\nloose_" + cert, old, true},
		{"[mariadb-10.5]\n" + cert, old, false},
		{"[server]\n" + cert + "skip-ssl # for now\n", old, false},
		{"[server]\nssl = 0\n" + cert, old, true},
		{"", automaticTLSSince, true},
		{"[mariadbd]\nssl = \"OFF\"\n", automaticTLSSince, false},
	} {
		if got := enablesTLS(c.options, c.version); got != c.want {
			t.Errorf("version %d with %q: %v, want %v", c.version, c.options, got, c.want)
		}
	}
}
