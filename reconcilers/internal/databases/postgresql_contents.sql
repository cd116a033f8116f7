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
  SELECT * FROM found)
SELECT json_build_object(
  'tables', (SELECT count(*) FROM content WHERE is_table),
  'others', (SELECT count(*) FROM content WHERE NOT is_table) + (SELECT count(*) FROM with_data),
  'extensions', (SELECT json_agg(extname ORDER BY oid) FROM pg_extension),
  'in_use', (
    SELECT json_agg(extname) FROM pg_extension
    WHERE oid IN (SELECT oid FROM with_data) OR oid IN (
      SELECT extension FROM pg_depend d JOIN parts p ON (d.refclassid, d.refobjid) = (p.classid, p.objid)
      WHERE deptype = 'n' AND (d.classid, d.objid) NOT IN (SELECT classid, objid FROM parts))),
  'requires', (
    SELECT json_object_agg(extname, (
      SELECT json_agg(r.extname) FROM pg_depend JOIN pg_extension r ON r.oid = refobjid
      WHERE classid = 'pg_extension'::regclass AND refclassid = classid AND objid = e.oid)) FROM pg_extension e),
  'gaps', (SELECT json_agg(DISTINCT level) FROM missing),
  'defaults', (
    SELECT json_agg(DISTINCT pg_get_userbyid(creator)) FROM defaults
    WHERE what IS NULL OR schema <> 0 OR grantee IS NULL OR grantee <> creator AND grantee NOT IN (SELECT oid FROM groups)));
