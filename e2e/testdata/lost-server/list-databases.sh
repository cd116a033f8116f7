# Prints the rows, roles, rights and collations of databases.sh, in a form that is the same on all releases.
cd /
runuser -u postgres -- env PGCLIENTENCODING=UTF8 psql -XAtq -v ON_ERROR_STOP=1 <<'END'
SELECT rolname, rolsuper, rolcreatedb, rolcanlogin, rolbypassrls, rolconnlimit, shobj_description(oid, 'pg_authid') FROM pg_roles WHERE rolname !~ '^pg_' ORDER BY 1;
SELECT roleid::regrole::text, member::regrole::text FROM pg_auth_members WHERE member >= 16384 ORDER BY 1, 2;
SELECT datname, setrole::regrole::text, setconfig FROM pg_db_role_setting LEFT JOIN pg_database d ON d.oid = setdatabase ORDER BY 1, 2;
SELECT datname, datdba::regrole, encoding, datcollate, datconnlimit, ARRAY(SELECT unnest(datacl)::text ORDER BY 1), shobj_description(oid, 'pg_database')
FROM pg_database WHERE NOT datistemplate ORDER BY 1;
TABLE stray;
\connect "old notes"
TABLE notes;
\connect shop
SELECT tablename, tableowner FROM pg_tables WHERE schemaname = 'public' ORDER BY 1;
SELECT last_value FROM prices_id_seq;
END
psql -XAt postgresql://analyst:by-hand@127.0.0.1/shop -c 'TABLE prices'
mariadb -BN information_schema <<'END'
SELECT SCHEMA_NAME, DEFAULT_COLLATION_NAME, SCHEMA_COMMENT FROM SCHEMATA WHERE SCHEMA_NAME NOT RLIKE '_schema$|^(mysql|sys)$' ORDER BY 1;
SELECT TABLE_NAME, TABLE_TYPE, TABLE_COLLATION FROM TABLES WHERE TABLE_SCHEMA = 'blog' AND TABLE_TYPE <> 'SEQUENCE' ORDER BY 1;
SELECT COLUMN_DEFAULT FROM COLUMNS WHERE TABLE_SCHEMA = 'blog' AND COLUMN_NAME = 'id';
SELECT CONSTRAINT_SCHEMA, UNIQUE_CONSTRAINT_SCHEMA, TABLE_NAME FROM REFERENTIAL_CONSTRAINTS;
SELECT TRIGGER_NAME, DEFINER FROM TRIGGERS WHERE TRIGGER_SCHEMA = 'blog';
SELECT EVENT_SCHEMA, EVENT_NAME FROM EVENTS;
SHOW GRANTS FOR blog@localhost;
SHOW GRANTS FOR analyst@localhost;
END
mariadb -BN --user=analyst --password=by-hand blog <<'END'
SELECT * FROM loud_tags, uses;
SELECT next_not_cached_value FROM numbers;
SELECT text FROM `old notes`.notes FOR SYSTEM_TIME ALL ORDER BY 1;
END
