package databases

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
	"golem/e2e/steady"
)

// The parts of a drawn database, by engine.
var databaseParts = map[string][]string{
	"postgresql": {
		`CREATE VIEW menu AS SELECT item FROM orders; CREATE VIEW a_menu AS TABLE menu; CREATE MATERIALIZED VIEW fixed AS TABLE menu`,
		`CREATE FUNCTION shout() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.item := upper(NEW.item); RETURN NEW; END';
		 CREATE TRIGGER loud BEFORE INSERT ON orders FOR EACH ROW EXECUTE FUNCTION shout()`,
		`CREATE EXTENSION citext; CREATE EXTENSION hstore; CREATE TABLE people (mail citext UNIQUE, tags hstore);
		 INSERT INTO people VALUES ('Ann@x', 'a=>1')`,
		`CREATE TABLE odd (f float8, r real, n numeric, t text, d timestamptz, i interval, j json, m money, "é ""t" int[]);
		 INSERT INTO odd VALUES (0.1::float8 + 0.2, 1234567, 'NaN', E'\\.\n\t🙂''', 'infinity', '-1 mon 3 sec', '{"a":  1}', 1.5, '[0:1]={1,NULL}'),
		   ('-0', 1e-40, 1e-30, '', '0044-03-15 BC', NULL, 'null', NULL, '{}')`,
		`CREATE TABLE files (body bytea); INSERT INTO files VALUES (decode(repeat('00ff27', 3000000), 'hex')); SELECT lo_from_bytea(0, 'large')`,
		`CREATE TABLE items (id serial PRIMARY KEY, twice int GENERATED ALWAYS AS (id * 2) STORED); INSERT INTO items DEFAULT VALUES;
		 CREATE TABLE parts (id int REFERENCES items) PARTITION BY HASH (id); CREATE TABLE part PARTITION OF parts FOR VALUES WITH (MODULUS 1, REMAINDER 0);
		 INSERT INTO parts VALUES (1)`,
		`CREATE SCHEMA "Other" AUTHORIZATION shop; CREATE TYPE "Other".span AS RANGE (subtype = float8); CREATE TYPE mood AS ENUM ('a');
		 CREATE UNLOGGED TABLE "Other".private (who text); INSERT INTO "Other".private VALUES ('x');
		 ALTER TABLE "Other".private ENABLE ROW LEVEL SECURITY; CREATE POLICY own ON "Other".private USING (who = current_user)`,
		`ALTER DATABASE shop CONNECTION LIMIT 9; REVOKE TEMPORARY ON DATABASE shop FROM PUBLIC; ALTER ROLE postgres IN DATABASE shop SET work_mem = '5MB'`,
	},
	"mariadb": {
		`CREATE DEFINER = shop@localhost FUNCTION first_id() RETURNS int RETURN /* kept */ 1;
		 CREATE DEFINER = shop@localhost VIEW menu AS SELECT item, first_id() AS n FROM orders; CREATE VIEW a_menu AS SELECT * FROM menu`,
		`CREATE DEFINER = shop@localhost TRIGGER loud BEFORE INSERT ON orders FOR EACH ROW SET NEW.item = UPPER(NEW.item)`,
		`CREATE PROCEDURE tidy() DELETE FROM orders; CREATE EVENT nightly ON SCHEDULE EVERY 1 DAY DO CALL tidy()`,
		"CREATE TABLE odd (d double, f float, t text, l text CHARSET latin1, s timestamp(6) NULL, b bit(3), g point, j json, `é \"t` int INVISIBLE);" +
			`INSERT INTO odd VALUES (0.1e0 + 0.2e0, 1.5, '\\\n\0🙂''', 'é', '2020-10-25 02:30:00.5', 5, POINT(1, 2), '{"a":  1}'), (1e-300, NULL, '', NULL, NULL, 0, NULL, NULL)`,
		`CREATE TABLE files (body longblob); INSERT INTO files VALUES (REPEAT(X'00FF27', 3000000))`,
		`CREATE TABLE items (id serial PRIMARY KEY); INSERT INTO items VALUES (); CREATE TABLE a_lines (id bigint unsigned REFERENCES items (id));
		 INSERT INTO a_lines VALUES (1); CREATE SEQUENCE numbers; DO NEXTVAL(numbers)`,
		"CREATE TABLE `p-é` (id int) PARTITION BY HASH (id) PARTITIONS 2; INSERT INTO `p-é` VALUES (1), (2);" +
			`CREATE TABLE old (id int) ENGINE = MyISAM; INSERT INTO old VALUES (1); CREATE TABLE sheet (id int NOT NULL) ENGINE = CSV`,
		`CREATE TABLE tags (id int PRIMARY KEY); CREATE DATABASE outside; CREATE TABLE outside.notes (id int REFERENCES shop.tags (id))`,
	},
}

// dumpOptions are shell commands that set options which must not shape a dump, by engine.
var dumpOptions = map[string][]string{
	"postgresql": {
		`echo '\set AUTOCOMMIT off' >/etc/postgresql-common/psqlrc`,
		`cd /; runuser -u postgres -- psql -Xq -c "ALTER DATABASE shop SET extra_float_digits = -3" -c "ALTER DATABASE shop SET datestyle = 'SQL, DMY'"`,
		`cd /; runuser -u postgres -- psql -Xq -c "ALTER DATABASE shop SET timezone = 'Asia/Kolkata'" -c "ALTER DATABASE shop SET bytea_output = escape"`,
	},
	"mariadb": {
		`printf '[mysqldump]\nignore-table=shop.orders\nskip-triggers\n' >/root/.my.cnf`,
		`printf '[mariadb-dump]\nno-data\n' >/etc/mysql/conf.d/a-drawn.cnf`,
		`printf '[mysqldump]\nwhere=0\nxml\n' >/etc/mysql/conf.d/b-drawn.cnf`,
	},
}

// killPoints are in the statements of a purge, by engine.
var killPoints = map[string][]string{
	"postgresql": {afterDump, "RENAME TO", "REPEATABLE READ", "DROP DATABASE", "DROP ROLE IF"},
	"mariadb":    {afterDump, "'definers'", "COUNT(*), ':'", "LOCK TABLES `", "DROP USER"},
}

// drawSome returns about half of some texts.
func drawSome(r *rand.Rand, texts []string) (some []string) {
	for _, text := range texts {
		if r.IntN(2) == 0 {
			some = append(some, text)
		}
	}
	return some
}

// killDestroy kills a destroy when it has reached some point, and then lets its commands go on.
func (h dbHost) killDestroy(isReached func() bool, open func()) {
	h.T.Helper()
	golem := h.startDestroy()
	h.Until("the destroy has come so far", isReached)
	h.Signal(golem, syscall.SIGKILL)
	open()
	_ = golem.Wait() // it was killed
}

func testAPurgedDatabaseIsThereOrComesBack(t *testing.T, h dbHost) {
	draws := 2
	if steady.Soak.Runs() {
		draws = 6
	}
	for i := range steady.Tries(draws, 15) {
		fate := []string{"is killed", "succeeds", "fails"}[i%3]
		h.subtest(fmt.Sprint(i, " ", fate), func(t *testing.T, h dbHost) { h.purgeDrawn(steady.Rand(t, uint64(i)), fate) })
	}
}

// purgeDrawn purges a drawn database under drawn options, in a leaf with a fate.
func (h dbHost) purgeDrawn(r *rand.Rand, fate string) {
	parts, options := strings.Join(drawSome(r, databaseParts[h.engine]), ";\n"), drawSome(r, dumpOptions[h.engine])
	h.T.Logf("the database:\n%s\nthe options: %q", parts, options)
	h.fillShop(parts)
	h.Apply() // the grants cover what the administrator has created
	defer h.Sh("rm -f /etc/postgresql-common/psqlrc /root/.my.cnf /etc/mysql/conf.d/*-drawn.cnf")
	for _, option := range options {
		h.Sh(option)
	}
	was := h.shopPrint()
	isKept := strings.Contains(parts, "outside")
	if isKept {
		defer h.admin("DROP DATABASE outside")
		h.staysBecause("the table outside.notes has a foreign key to it")
	}
	switch {
	case fate == "fails":
		harness.SaysAll(h.T, h.purgeInAFailingLeaf(), "its changes were undone", "check")
		h.sameShop("after the failed leaf", was)
		return
	case fate == "is killed" && !isKept:
		point := killPoints[h.engine][r.IntN(len(killPoints[h.engine]))]
		h.T.Logf("it is killed at %s", point)
		h.killDestroy(h.gate(point))
	default:
		h.Destroy()
		h.hasDatabases(map[bool]string{true: "shop"}[isKept])
	}
	h.shown(h.rollBack("--to", "1"))
	h.sameShop("after the rollback", was)
}

func TestAPurgeOfAGigabyteNeedsLittleMemoryAndShowsProgress(t *testing.T) {
	for _, engine := range []string{"postgresql", "mariadb"} {
		t.Run(engine, func(t *testing.T) {
			dbHost{machine.BootServers(t), engine}.try([]dbRule{{"purge", testAPurgeOfAGigabyte}})
		})
	}
}

func testAPurgeOfAGigabyte(t *testing.T, h dbHost) {
	h.fillShop(h.of("CREATE UNLOGGED TABLE big AS SELECT repeat(md5(n::text), 32) AS text FROM generate_series(1, 1000000) n",
		"CREATE TABLE big ENGINE = MyISAM AS SELECT CAST(REPEAT(MD5(seq), 32) AS CHAR(1024) CHARSET latin1) AS text FROM seq_1_to_1000000"))
	// The figure is the peak of the largest process: golem, a client, or the temporary server.
	const measured = `import resource, subprocess, sys
code = subprocess.call(sys.argv[1:])
open("/tmp/peak", "w").write(str(resource.getrusage(resource.RUSAGE_CHILDREN).ru_maxrss))
sys.exit(code)`
	h.Sh("command -v python3 || apt-get install -y -qq python3-minimal")
	for _, run := range [][]string{machine.DestroySite, {"rollback", "--auto-approve", "--name", "web"}} {
		a := h.Run(append([]string{"python3", "-c", measured, "golem"}, run...)...)
		peak, err := strconv.Atoi(h.Read("/tmp/peak"))
		t.Logf("%s: %d kB\n%s%s", run[0], peak, a.Stdout, a.Stderr)
		if a.Code != 0 || err != nil || peak > 300_000 {
			t.Fatalf("%s: exit %d, with a peak of %d kB (%v)", run[0], a.Code, peak, err)
		}
		harness.Says(t, a.Stdout+a.Stderr, "shop: 500 MB of 1 GB")
	}
	harness.Says(t, h.in("shop", "SELECT count(*) FROM big"), "1000000")
}
