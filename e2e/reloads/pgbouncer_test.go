package reloads

const pgbouncerSetup = `cat >>/root/functions.sh <<'END'
psql() { /usr/lib/postgresql/VERSION/bin/psql -XAtqw "$@"; }
pooled() { psql -h 127.0.0.1 -p "$(listeners | sed -n 's/^tcp 127.0.0.1://p')" "$@"; }
console() { pooled -U admin -d pgbouncer -c "$1"; }
shop() { psql -h 127.0.0.1 -p 6432 -U postgres -d shop "$@"; }
END
sed -i '1i host all postgres 127.0.0.1/32 trust' /etc/postgresql/VERSION/main/pg_hba.conf
systemctl start postgresql@VERSION-main
make_certificate old /srv/tls; make_certificate new /srv/tls
cd /etc/pgbouncer
install -o postgres -m 600 /srv/tls/old.key server.key; install -m 644 /srv/tls/old.crt server.crt
printf '"admin" ""\n"postgres" ""\n"bob" ""\n"eve" "old"\n' >userlist.txt; sed s/old/new/ userlist.txt >/srv/userlist.txt
echo 'host all admin 127.0.0.1/32 trust
host all postgres 127.0.0.1/32 trust
host all eve 127.0.0.1/32 md5' >hba.conf
sed -i -e 's/^auth_type = .*/auth_type = hba\nauth_hba_file = \/etc\/pgbouncer\/hba.conf/' \
	-e '/^\[pgbouncer\]/a admin_users = admin\nstats_users = bob, eve\nauth_user = postgres' \
	-e '/^\[databases\]/a shop = host=127.0.0.1 dbname=postgres\nspare = host=127.0.0.1 dbname=postgres\nclosed = host=127.0.0.1' \
	-e '/^\[users\]/a bob = pool_mode=statement' pgbouncer.ini
echo 'client_tls_sslmode = allow
client_tls_key_file = /etc/pgbouncer/server.key
client_tls_cert_file = /etc/pgbouncer/server.crt
server_idle_timeout = 1234567.8' >>pgbouncer.ini
`

var (
	pgbouncerPoolSize = change{add: "default_pool_size = 30", isCommon: true}
	pgbouncerDatabase = change{
		name: "a database", from: "shop = host=127.0.0.1 dbname=postgres", to: "shop = host=127.0.0.1 dbname=template1", isCommon: true,
		shows: "pooled -U postgres -d shop -c 'SELECT current_database()'",
	}
	pgbouncerRenewal = change{
		name: "a certificate", shows: "certificate 6432 -starttls postgres", isCommon: true,
		files: map[string]string{"/etc/pgbouncer/server.crt": "< /srv/tls/new.crt", "/etc/pgbouncer/server.key": "< /srv/tls/new.key"},
	}
)

var _ = add(server{
	name: "PgBouncer", unit: "pgbouncer", versions: "/etc/postgresql", file: "/etc/pgbouncer/pgbouncer.ini",
	setup: pgbouncerSetup, ready: "console 'SHOW version'", says: "console 'SHOW CONFIG'",
	source: "src/main.c of 1.18, shuffled: the first eighteen that Linux has; then common ones, and the kinds that golem tells apart",
	settings: []change{
		{add: "client_tls_ca_file = /etc/pgbouncer/server.crt"},
		{add: "client_login_timeout = 30"},
		{add: "stats_period = 30"},
		{add: "reserve_pool_size = 2"},
		{add: "server_reset_query = RESET ALL"},
		{add: "client_tls_dheparams = none"},
		{add: "server_tls_sslmode = require"},
		{add: "server_round_robin = 1"},
		{add: "server_tls_ca_file = /etc/pgbouncer/server.crt"},
		{add: "client_tls_sslmode = require"},
		{add: "client_tls_ecdhcurve = prime256v1"},
		{add: "ignore_startup_parameters = extra_float_digits"},
		{add: "stats_users = bob"},
		{add: "tcp_keepidle = 60"},
		{add: "server_tls_protocols = tlsv1.3"},
		{add: "so_reuseport = 1"},
		{from: "listen_addr = localhost", to: "listen_addr = 127.0.0.1"},
		{add: "max_user_connections = 50"},

		pgbouncerPoolSize, pgbouncerDatabase, pgbouncerRenewal,
		{add: "pool_mode = transaction", isCommon: true},
		{add: "unix_socket_mode = 0770"},
		{add: "pkt_buf = 8192"},
		{from: "listen_port = 6432", to: "listen_port = 6433"},
		{
			name: "a rule", files: map[string]string{"/etc/pgbouncer/hba.conf": "+ host all bob 127.0.0.1/32 trust"}, isCommon: true,
			shows: "pooled -U bob -d pgbouncer -c 'SHOW version'",
		},
		{
			name: "a password", files: map[string]string{"/etc/pgbouncer/userlist.txt": "< /srv/userlist.txt"}, isCommon: true,
			shows: "PGPASSWORD=new pooled -U eve -d pgbouncer -c 'SHOW version'",
		},
		{name: "a removed auth_user", from: "\nauth_user = postgres", to: ""},
		{name: "a removed line of users", from: "bob = pool_mode=statement", to: "", shows: "console 'SHOW USERS' | grep -c statement"},
	},
	clients: clients{
		quick: "shop -c 'SELECT 1'", slow: "shop -c 'SELECT pg_sleep(1.5)'",
		open: `shop -v ON_ERROR_STOP=1 -c BEGIN -c 'CREATE TEMP TABLE t ()' -c '\! bash -c ". /root/functions.sh; hold"' -c 'TABLE t' -c COMMIT`,
	},
	trials: []trial{
		{
			name: "in use", state: "console 'PAUSE spare'; console 'DISABLE closed'",
			keeps:  `console 'SHOW DATABASES' | grep -cE '^(spare\|.*\|1\|0|closed\|.*\|0\|1)$' | grep -x 2`,
			change: change{from: pgbouncerDatabase.from, to: pgbouncerDatabase.to, files: pgbouncerRenewal.files, shows: pgbouncerDatabase.shows},
		},
		{
			name: "after SET", state: "console 'SET max_client_conn = 77'", keeps: "console 'SHOW CONFIG' | grep '^max_client_conn|77|'",
			change: pgbouncerPoolSize, loss: "undoes an operator's SET",
		},
		{name: "without a database", change: change{from: pgbouncerDatabase.from, to: ""}, loss: "ends the sessions of a database"},
		{
			name: "with server_fast_close", setup: "echo server_fast_close = 1 >>/etc/pgbouncer/pgbouncer.ini",
			clients: clients{open: `shop -v ON_ERROR_STOP=1 -c 'SELECT 1' -c '\! bash -c ". /root/functions.sh; hold"' -c 'SELECT 2'`},
			change:  pgbouncerDatabase, loss: "ends the sessions whose server connection it renews",
		},
	},
})
