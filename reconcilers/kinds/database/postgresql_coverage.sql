-- Follows the common table "named" (name, level), which has golem's roles for this database.
-- "missing" has the statements that these roles need to cover all objects, present and future.
groups AS (
  SELECT r.oid, rolname, level, EXISTS (SELECT FROM pg_auth_members WHERE roleid = r.oid) AS used
  FROM named JOIN pg_roles r ON rolname = name),
rights AS (
  SELECT level, what, privilege
  FROM (VALUES ('read', 1), ('write', 2), ('all', 3)) levels(level, rank) JOIN (VALUES
    (1, 'DATABASE', 'CONNECT'), (1, 'SCHEMA', 'USAGE'), (1, 'TABLE', 'SELECT'), (1, 'SEQUENCE', 'SELECT'),
    (2, 'TABLE', 'INSERT'), (2, 'TABLE', 'UPDATE'), (2, 'TABLE', 'DELETE'), (2, 'SEQUENCE', 'USAGE'), (2, 'SEQUENCE', 'UPDATE'),
    (3, 'DATABASE', 'CREATE'), (3, 'DATABASE', 'TEMPORARY'), (3, 'SCHEMA', 'CREATE'),
    (3, 'TABLE', 'TRUNCATE'), (3, 'TABLE', 'REFERENCES'), (3, 'TABLE', 'TRIGGER'), (3, 'TABLE', 'MAINTAIN')
  ) privileges(since, what, privilege) ON since <= rank
  WHERE privilege <> 'MAINTAIN' OR current_setting('server_version_num')::int >= 170000),
of_extensions AS (SELECT classid, objid, refobjid AS extension FROM pg_depend WHERE deptype = 'e'),
schemas AS (SELECT * FROM pg_namespace WHERE nspname !~ '^pg_' AND nspname <> 'information_schema'),
objects(what, name, owner, acl) AS (
  SELECT 'DATABASE', quote_ident(datname), datdba, datacl FROM pg_database WHERE datname = current_database()
  UNION ALL
  SELECT 'SCHEMA', quote_ident(nspname), nspowner, nspacl FROM schemas
  UNION ALL
  SELECT CASE relkind WHEN 'S' THEN 'SEQUENCE' ELSE 'TABLE' END, format('%I.%I', nspname, relname), relowner, relacl
  FROM pg_class c JOIN schemas s ON s.oid = relnamespace
  WHERE relkind IN ('r', 'p', 'v', 'm', 'f', 'S') AND ('pg_class'::regclass::oid, c.oid) NOT IN (SELECT classid, objid FROM of_extensions)),
-- Default privileges hold only for the objects of one role, so each role that can create some needs its own.
creators AS (
  SELECT oid, rolname FROM pg_roles
  WHERE rolname !~ '^pg_' AND oid NOT IN (SELECT oid FROM groups) AND (
    rolname = current_user
    OR oid IN (SELECT owner FROM objects)
    OR oid IN (SELECT grantee FROM objects, aclexplode(acl) WHERE privilege_type = 'CREATE')
    OR oid IN (SELECT member FROM pg_auth_members JOIN groups g ON g.oid = roleid WHERE level = 'all'))),
defaults AS (
  SELECT defaclrole AS creator, defaclnamespace AS schema, grantee, privilege_type,
    CASE defaclobjtype WHEN 'r' THEN 'TABLE' WHEN 'S' THEN 'SEQUENCE' WHEN 'n' THEN 'SCHEMA' END AS what
  FROM pg_default_acl LEFT JOIN aclexplode(defaclacl) ON true),
missing(level, statement) AS (
  SELECT level, format('GRANT %s ON %s %s TO %I', string_agg(privilege, ', '), what, name, rolname)
  FROM groups g JOIN rights USING (level) JOIN objects USING (what)
  WHERE used AND NOT EXISTS (SELECT FROM aclexplode(acl) WHERE grantee = g.oid AND privilege_type = privilege)
  GROUP BY level, what, name, rolname
  UNION ALL
  SELECT level, format('ALTER DEFAULT PRIVILEGES FOR ROLE %I GRANT %s ON %sS TO %I', c.rolname, string_agg(privilege, ', '), what, g.rolname)
  FROM groups g JOIN rights r USING (level), creators c
  WHERE used AND what <> 'DATABASE' AND NOT EXISTS (
    SELECT FROM defaults d WHERE (creator, schema, grantee, d.what, privilege_type) = (c.oid, 0, g.oid, r.what, privilege))
  GROUP BY level, c.rolname, what, g.rolname)
