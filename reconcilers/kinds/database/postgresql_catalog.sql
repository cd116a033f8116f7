-- Selects the settings, databases and users of a server, as the JSON of a catalog (server.go).
SELECT json_build_object(
  'port', current_setting('port')::int,
  'version', current_setting('server_version_num')::int,
  'data_dir', current_setting('data_directory'),
  'replica', pg_is_in_recovery(),
  'admin', current_user,
  'md5', current_setting('password_encryption') = 'md5',
  'locale', (SELECT datctype FROM pg_database WHERE datname = 'template0'),
  'encodings', (SELECT json_agg(pg_encoding_to_char(n)) FROM generate_series(0, 34) n),
  'available', (SELECT json_agg(name) FROM pg_available_extensions),
  'databases', (
    SELECT json_agg(json_build_object(
      'name', datname, 'owner', pg_get_userbyid(datdba), 'encoding', pg_encoding_to_char(encoding), 'collation', datcollate,
      'comment', shobj_description(d.oid, 'pg_database'), 'limit', datconnlimit, 'icu', to_jsonb(d) ->> 'datlocprovider' = 'i',
      'rights', (
        SELECT json_agg(json_build_object('role', r.rolname, 'privilege', privilege_type, 'grantable', is_grantable) ORDER BY ordinality)
        FROM aclexplode(datacl) WITH ORDINALITY LEFT JOIN pg_authid r ON r.oid = grantee
        WHERE grantee <> datdba AND grantor = datdba),
      'clients', (
        SELECT json_agg(usename) FROM pg_stat_activity
        WHERE datid = d.oid AND backend_type IN ('client backend', 'walsender') AND application_name <> 'golem')
    ) ORDER BY datname) FROM pg_database d),
  'users', (
    SELECT json_agg(json_build_object(
      'name', rolname, 'login', rolcanlogin, 'no_inherit', NOT rolinherit, 'comment', shobj_description(u.oid, 'pg_authid'),
      'expired', rolvaliduntil < now(), 'super', rolsuper,
      'methods', CASE WHEN rolpassword IS NOT NULL THEN json_build_array(json_build_object('hash', rolpassword)) END,
      -- Since PostgreSQL 16 each grantor has a row of its own, and a superuser revokes only that of the role 10.
      'privileges', (
        SELECT json_object_agg(pg_get_userbyid(roleid), json_build_array(CASE WHEN plain THEN 'member' ELSE 'other' END)) FROM (
          SELECT roleid, bool_and(NOT admin_option AND (grantor = 10 OR current_setting('server_version_num')::int < 160000)) AS plain
          FROM pg_auth_members WHERE member = u.oid GROUP BY roleid) m),
      'holds', (
        SELECT json_agg(h ORDER BY how, database) FROM (
          SELECT
            CASE
              WHEN deptype <> 'o' THEN 'grants'
              WHEN classid = 'pg_database'::regclass THEN 'database'
              WHEN classid = 'pg_default_acl'::regclass THEN 'defaults'
              WHEN dbid = 0 THEN 'settings'
              ELSE 'objects'
            END AS how,
            (SELECT datname FROM pg_database WHERE oid = CASE WHEN classid = 'pg_database'::regclass THEN objid ELSE dbid END) AS database
          FROM pg_shdepend WHERE refclassid = 'pg_authid'::regclass AND refobjid = u.oid
          UNION
          SELECT 'settings', (SELECT datname FROM pg_database WHERE oid = setdatabase) FROM pg_db_role_setting WHERE setrole = u.oid
          UNION
          SELECT 'settings', NULL
          WHERE rolsuper OR rolcreatedb OR rolcreaterole OR rolreplication OR rolbypassrls OR NOT rolinherit
            OR rolconnlimit <> -1 OR rolvaliduntil IS NOT NULL
        ) h)
    ) ORDER BY rolname) FROM pg_authid u));
