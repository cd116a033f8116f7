-- Selects a JSON pair for each object of a database: its name, and a text that a loaded dump must give, too.
-- Definitions are not compared, because PostgreSQL spells an expression differently after it has read it again.
SET extra_float_digits = 3; SET datestyle = 'ISO, MDY'; SET intervalstyle = postgres; SET timezone = UTC; SET bytea_output = hex;
SET lc_monetary = 'C'; SET row_security = off; SET quote_all_identifiers = off; SET idle_in_transaction_session_timeout = 0;
BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY;

WITH objects(classid, objid, owner, acl) AS (
  SELECT tableoid, oid, relowner, coalesce(relacl, acldefault(CASE relkind WHEN 'S' THEN 's' ELSE 'r' END::"char", relowner))
  FROM pg_class WHERE relkind IN ('r', 'p', 'v', 'm', 'f', 'S')
  UNION ALL SELECT tableoid, oid, proowner, coalesce(proacl, acldefault('f', proowner)) FROM pg_proc
  UNION ALL SELECT tableoid, oid, nspowner, coalesce(nspacl, acldefault('n', nspowner)) FROM pg_namespace WHERE nspname !~ '^pg_'
  UNION ALL SELECT tableoid, oid, typowner, NULL FROM pg_type WHERE typtype IN ('d', 'e', 'r')
  UNION ALL SELECT 'pg_class'::regclass, indexrelid, NULL, NULL FROM pg_index WHERE indisvalid
  UNION ALL SELECT tableoid, oid, NULL, NULL FROM pg_constraint WHERE conislocal AND conparentid = 0
  UNION ALL SELECT tableoid, oid, NULL, NULL FROM pg_trigger WHERE NOT tgisinternal
  UNION ALL SELECT tableoid, oid, NULL, NULL FROM pg_event_trigger
  UNION ALL SELECT tableoid, oid, NULL, NULL FROM pg_policy
  UNION ALL SELECT tableoid, oid, NULL, NULL FROM pg_publication
  UNION ALL SELECT tableoid, oid, NULL, NULL FROM pg_extension)
SELECT json_build_array(type || ' ' || identity, concat('owner ', pg_get_userbyid(owner), ' ', (
  SELECT string_agg(DISTINCT concat(grantee::regrole, ':', privilege_type, ':', is_grantable) COLLATE "C", ' ')
  FROM aclexplode(nullif(acl, '{}')))))
FROM objects o, pg_identify_object(classid, objid, 0)
WHERE objid >= 16384 AND coalesce(schema, '') !~ '^pg_(toast|temp)'
  -- A load recreates the members of an extension, and the constructors of a range type.
  AND NOT EXISTS (
    SELECT FROM pg_depend d WHERE (d.classid, d.objid) = (o.classid, o.objid)
      AND (deptype = 'e' OR deptype = 'i' AND o.classid = 'pg_proc'::regclass));

-- The columns are sorted by name, because a table that inherits may get them in another order.
SELECT format($$SELECT json_build_array(%L, count(*) || ':' || coalesce(sum(('x' || left(md5(ROW(%s)::text), 15))::bit(60)::bigint), 0))
  FROM ONLY %s t$$,
  CASE relkind WHEN 'S' THEN 'sequence ' WHEN 'm' THEN 'materialized view ' ELSE 'table ' END || c.oid::regclass,
  (SELECT string_agg('t.' || quote_ident(attname), ', ' ORDER BY attname) FROM pg_attribute
    WHERE attrelid = c.oid AND attnum > 0 AND NOT attisdropped AND (relkind, attname) <> ('S', 'log_cnt')),
  c.oid::regclass)
FROM pg_class c WHERE oid >= 16384 AND relkind IN ('r', 'm', 'S') AND relispopulated AND relpersistence <> 't' \gexec

SELECT json_build_array('set of large objects', concat((SELECT count(*) FROM pg_largeobject_metadata), ':',
  sum(('x' || left(md5(ROW(loid, pageno, data)::text), 15))::bit(60)::bigint)))
FROM pg_largeobject;
COMMIT;
