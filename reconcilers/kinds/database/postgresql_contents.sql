-- Follows postgresql_coverage.sql. Selects the JSON of contents (server.go). Objects with lower oids came with the cluster.
, owned(classid, objid, is_table) AS (
  SELECT 'pg_class'::regclass::oid, c.oid, relkind IN ('r', 'p') FROM pg_class c JOIN schemas s ON s.oid = relnamespace WHERE relkind NOT IN ('i', 'I', 't')
  UNION ALL SELECT 'pg_namespace'::regclass, oid, false FROM schemas WHERE oid >= 16384
  UNION ALL SELECT 'pg_type'::regclass, t.oid, false FROM pg_type t JOIN schemas s ON s.oid = typnamespace WHERE typtype IN ('d', 'e', 'r')
  UNION ALL SELECT 'pg_proc'::regclass, p.oid, false FROM pg_proc p WHERE p.oid >= 16384 AND pronamespace IN (SELECT oid FROM pg_namespace WHERE nspname !~ '^pg_temp')
  UNION ALL SELECT 'pg_collation'::regclass, oid, false FROM pg_collation WHERE oid >= 16384
  UNION ALL SELECT 'pg_ts_config'::regclass, oid, false FROM pg_ts_config WHERE oid >= 16384
  UNION ALL SELECT 'pg_foreign_server'::regclass, oid, false FROM pg_foreign_server
  UNION ALL SELECT 'pg_publication'::regclass, oid, false FROM pg_publication
  UNION ALL (SELECT 'pg_largeobject'::regclass, oid, false FROM pg_largeobject_metadata LIMIT 1000)),
content AS (SELECT * FROM owned WHERE (classid, objid) NOT IN (SELECT classid, objid FROM of_extensions)),
-- An extension lists the tables in which it keeps the user's data.
with_data AS (SELECT oid FROM pg_extension WHERE extconfig IS NOT NULL),
-- The array type of an extension's type, and the rule of its view, are parts of it without being members.
parts AS (
  WITH RECURSIVE found AS (
    SELECT * FROM of_extensions
    UNION
    SELECT d.classid, d.objid, extension FROM pg_depend d JOIN found f ON (d.refclassid, d.refobjid) = (f.classid, f.objid) WHERE deptype IN ('i', 'a'))
  SELECT * FROM found),
-- An owner can grant itself whatever it lacks. The database's owner may change in the run, so postgresql_rights.go adds it.
accesses(role, owns, what, name, privilege) AS (
  SELECT owner, true, what, name, unnest(CASE what WHEN 'SCHEMA' THEN '{CREATE,DROP}' ELSE '{SELECT,INSERT,UPDATE,DELETE,TRUNCATE,ALTER,DROP}' END::text[])
  FROM objects WHERE what IN ('SCHEMA', 'TABLE')
  UNION ALL
  SELECT grantee, false, what, name, privilege_type FROM objects, aclexplode(acl)
  WHERE grantee <> owner AND what <> 'SEQUENCE' AND privilege_type NOT IN ('CONNECT', 'TEMPORARY', 'USAGE')
  UNION ALL
  SELECT grantee, false, 'TABLE', attrelid::regclass::text, privilege_type FROM pg_attribute, aclexplode(attacl)
  WHERE attrelid >= 16384 AND attacl IS NOT NULL AND NOT attisdropped
  UNION ALL
  SELECT grantee, false, 'TABLES', 'that ' || pg_get_userbyid(creator) || ' creates', privilege_type FROM defaults
  WHERE what = 'TABLE' AND grantee <> creator
  UNION ALL
  SELECT oid, false, 'WHOLE', 'server', unnest(CASE rolname WHEN 'pg_read_all_data' THEN '{SELECT}' ELSE '{INSERT,UPDATE,DELETE}' END::text[])
  FROM pg_roles WHERE rolname IN ('pg_read_all_data', 'pg_write_all_data')),
definers(role, runs) AS (
  SELECT v.relowner, 'views' FROM pg_class v JOIN pg_rewrite r ON ev_class = v.oid
  JOIN pg_depend d ON (d.classid, d.objid, d.refclassid) = (r.tableoid, r.oid, v.tableoid) JOIN pg_class t ON t.oid = d.refobjid
  WHERE v.oid >= 16384 AND t.oid >= 16384 AND t.relowner <> v.relowner
  UNION SELECT proowner, 'routines' FROM pg_proc WHERE prosecdef)
SELECT json_build_object(
  'tables', (SELECT count(*) FROM content WHERE is_table),
  'others', (SELECT count(*) FROM content WHERE NOT is_table) + (SELECT count(*) FROM with_data),
  'owners', (SELECT json_agg(DISTINCT pg_get_userbyid(relowner)) FROM content JOIN pg_class c ON c.oid = objid WHERE is_table),
  'extensions', (SELECT json_agg(extname ORDER BY oid) FROM pg_extension),
  'in_use', (
    SELECT json_agg(extname) FROM pg_extension
    WHERE oid IN (SELECT oid FROM with_data) OR oid IN (
      SELECT extension FROM pg_depend d JOIN parts p ON (d.refclassid, d.refobjid) = (p.classid, p.objid)
      WHERE deptype = 'n' AND (d.classid, d.objid) NOT IN (SELECT classid, objid FROM parts)) OR oid IN (
      -- The server records no dependency for a call in the text of a function.
      SELECT extension FROM of_extensions e JOIN pg_proc called ON (e.classid, e.objid) = (called.tableoid, called.oid)
      WHERE called.proname::text IN (
        SELECT (regexp_matches(lower(prosrc), '([[:alnum:]_]+)"?[[:space:]]*[(]', 'g'))[1]
        FROM content c JOIN pg_proc f ON (c.classid, c.objid) = (f.tableoid, f.oid)))),
  'requires', (
    SELECT json_object_agg(extname, (
      SELECT json_agg(r.extname) FROM pg_depend JOIN pg_extension r ON r.oid = refobjid
      WHERE classid = 'pg_extension'::regclass AND refclassid = classid AND objid = e.oid)) FROM pg_extension e),
  'accesses', (
    SELECT json_agg(a ORDER BY owns DESC, role, "on") FROM (
      SELECT role, owns, "on", array_agg(privilege) AS privileges FROM (
        SELECT rolname AS role, owns, privilege, min(concat('the ', lower(what), ' ', name)) AS "on"
        FROM accesses LEFT JOIN pg_roles r ON r.oid = accesses.role GROUP BY rolname, owns, privilege) examples
      GROUP BY 1, 2, 3) a),
  'definers', (
    SELECT json_object_agg(pg_get_userbyid(role), sorts) FROM (SELECT role, array_agg(runs) AS sorts FROM definers GROUP BY role) d),
  'gaps', (SELECT json_agg(DISTINCT level) FROM missing),
  'defaults', (
    SELECT json_agg(DISTINCT pg_get_userbyid(creator)) FROM defaults
    WHERE what IS NULL OR schema <> 0 OR grantee IS NULL OR grantee <> creator AND grantee NOT IN (SELECT oid FROM groups)));
