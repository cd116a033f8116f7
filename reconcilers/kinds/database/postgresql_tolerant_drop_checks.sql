-- Runs before the rows are loaded. No CHECK may refuse a row that the database once took.
DROP EVENT TRIGGER golem_load;
CREATE TABLE golem_load.checks AS
  SELECT oid AS id, CASE contypid WHEN 0 THEN 'TABLE' ELSE 'DOMAIN' END AS kind,
    CASE contypid WHEN 0 THEN conrelid::regclass::text ELSE contypid::regtype::text END AS target,
    conname::text AS name, pg_get_constraintdef(oid) AS definition, obj_description(oid, 'pg_constraint') AS note, NULL::text AS cause
  FROM pg_constraint WHERE contype = 'c' AND oid >= 16384 AND coninhcount = 0 AND NOT EXISTS (
    SELECT FROM pg_depend WHERE deptype = 'e' AND (classid, objid) IN (('pg_class'::regclass, conrelid), ('pg_type'::regclass, contypid)));
DO $$
DECLARE c record;
BEGIN
  FOR c IN SELECT * FROM golem_load.checks LOOP
    BEGIN
      EXECUTE format('ALTER %s %s DROP CONSTRAINT %I', c.kind, c.target, c.name);
      IF c.kind = 'DOMAIN' THEN -- a domain in an array or a composite type cannot get its CHECK back, so it keeps it
        EXECUTE format('ALTER DOMAIN %s ADD CONSTRAINT golem_load CHECK (true); ALTER DOMAIN %1$s DROP CONSTRAINT golem_load', c.target);
      END IF;
    EXCEPTION WHEN feature_not_supported THEN
      DELETE FROM golem_load.checks WHERE id = c.id;
    END;
    COMMIT; -- one transaction could run out of locks
  END LOOP;
END $$;
