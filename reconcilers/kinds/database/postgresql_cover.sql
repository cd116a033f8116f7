-- Follows postgresql_coverage.sql. Selects the statements that complete the grants, and that remove unused privileges.
SELECT statement FROM (
  SELECT 1 AS step, statement FROM missing
  UNION
  SELECT 2, format('ALTER DEFAULT PRIVILEGES FOR ROLE %I REVOKE ALL ON %sS FROM %I', pg_get_userbyid(creator), what, rolname)
  FROM defaults JOIN groups g ON g.oid = grantee
  WHERE used AND schema = 0 AND what IS NOT NULL AND creator NOT IN (SELECT oid FROM creators)
  UNION
  -- A member can create tables in the name of the role, and DROP OWNED would drop those.
  SELECT 3, format('REASSIGN OWNED BY %1$I TO %2$I; DROP OWNED BY %1$I', rolname, pg_get_userbyid(datdba))
  FROM groups, pg_database WHERE NOT used AND datname = current_database()
) statements ORDER BY step, statement
