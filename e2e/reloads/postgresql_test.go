package reloads

const postgresDir = "/etc/postgresql/VERSION/main/"

// postgresSetup defines sql, which finds the server on any port, and gives the server a certificate that a change can renew.
const postgresSetup = `cat >>/root/functions.sh <<'END'
psql() { /usr/lib/postgresql/VERSION/bin/psql -XAtqw "$@"; }
sql() { psql -h 127.0.0.1 -p "$(sed -n 4p /var/lib/postgresql/VERSION/main/postmaster.pid)" -U tester -d postgres "$@"; }
END
make_certificate old /srv/tls; make_certificate new /srv/tls
cd ` + postgresDir + `
install -o postgres -m 600 /srv/tls/old.key server.key; install -m 644 /srv/tls/old.crt server.crt
echo "ssl_cert_file = '$PWD/server.crt'
ssl_key_file = '$PWD/server.key'
fsync = off
shared_preload_libraries = pg_stat_statements" >conf.d/base.conf
echo '# the site' >conf.d/site.conf
sed -i '1i host all tester 127.0.0.1/32 trust' pg_hba.conf
systemctl start postgresql@VERSION-main
cd /; runuser -u postgres -- /usr/lib/postgresql/VERSION/bin/psql -c 'CREATE ROLE tester LOGIN SUPERUSER'
`

const postgresWithoutLogin = `sed -i '1i local all postgres reject' ` + postgresDir + "pg_hba.conf"

var (
	postgresWorkMem = change{add: "work_mem = 16MB", isCommon: true}
	postgresRule    = change{
		name: "pg_hba.conf", files: map[string]string{postgresDir + "pg_hba.conf": "+ host all all 127.0.0.2/32 reject"}, isCommon: true,
		shows: `python3 -c '
import socket
s = socket.create_connection(("127.0.0.1", 5432), source_address=("127.0.0.2", 0))
s.send(b"\0\0\0\x12\0\3\0\0user\0bob\0\0")
print(b"rejects" in s.recv(999))'`,
	}
	postgresRenewal = change{
		name: "a certificate", shows: "certificate 5432 -starttls postgres", isCommon: true,
		files: map[string]string{postgresDir + "server.crt": "< /srv/tls/new.crt", postgresDir + "server.key": "< /srv/tls/new.key"},
	}
)

var _ = add(server{
	name: "PostgreSQL", unit: "postgresql@VERSION-main", versions: "/etc/postgresql", file: postgresDir + "conf.d/site.conf",
	setup: postgresSetup, ready: "sql -c 'SELECT 1'", says: "sql -c 'SELECT name, setting FROM pg_settings ORDER BY name'",
	source: "pg_settings of 15, ordered by md5(name): the first twelve that can be set; then common ones, and the kinds that golem tells apart",
	settings: []change{
		{add: "maintenance_work_mem = 128MB"},
		{add: "enable_memoize = off"},
		{add: "log_rotation_size = 20MB"},
		{add: `search_path = '"$user", public, shop'`},
		{add: "vacuum_cost_delay = 2ms"},
		{add: "log_planner_stats = on"},
		{add: "xmloption = document"},
		{add: "autovacuum = off"},
		{add: "lc_time 'C'"},
		{add: "escape_string_warning=off"},
		{add: "syslog_ident = 'shop' # a comment"},
		{add: "hash_mem_multiplier = 3.5"},

		postgresWorkMem, postgresRule, postgresRenewal,
		{add: "shared_buffers = 64MB"},
		{add: "listen_addresses = '127.0.0.1'"},
		{add: "port = 5433"},
		{add: "Wal_Level = logical"},
		{name: "max_connections with csvlog", add: "max_connections = 150\nlog_destination = 'csvlog'"},
		{add: "log_connections = on"},
		{add: "ignore_invalid_pages = on"},
		{add: "trace_notify = on"},
		{add: "pg_stat_statements.max = 1000"},
		{add: "pg_stat_statements.track = all", isCommon: true},
		{name: "a removed library", files: map[string]string{postgresDir + "conf.d/base.conf": "fsync = off\n"}},
		{
			name: "the running values", isCommon: true,
			add: "shared_buffers = 131072kB\nwal_buffers = -1\nhot_standby = yes\nunix_socket_permissions = 511\nwal_level = 'REPLICA'\n" +
				"max_connections = 50\nmax_connections = 100\npg_stat_statements.max = 5000\nwork_mem = 8MB",
		},
		{
			name: "environment", files: map[string]string{postgresDir + "environment": "+ SITE = 'shop'"},
			shows: `sql -c 'CREATE TEMP TABLE t (v text)' -c "COPY t FROM PROGRAM 'echo \$SITE'" -c 'TABLE t'`,
		},
		{name: "pg_ctl.conf", files: map[string]string{postgresDir + "pg_ctl.conf": "pg_ctl_options = '-o --max_wal_senders=4'\n"}},
	},
	clients: clients{
		quick: "sql -c 'SELECT 1'", slow: "sql -c 'SELECT pg_sleep(1.5)'",
		open: `sql -v ON_ERROR_STOP=1 -c BEGIN -c 'CREATE TEMP TABLE t ()' -c '\! bash -c ". /root/functions.sh; hold"' -c 'TABLE t' -c COMMIT`,
	},
	trials: []trial{
		{
			name: "in use", change: postgresRenewal,
			state: `sql -c "ALTER SYSTEM SET temp_buffers = '9MB'" -c 'SELECT pg_reload_conf()'`, keeps: "sql -c 'SHOW temp_buffers' | grep -x 9MB",
		},
		{name: "without a login for golem", setup: postgresWithoutLogin + "; systemctl stop $UNIT", change: postgresWorkMem},
	},
})
