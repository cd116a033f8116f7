-- Runs before the schema is loaded. pg_restore empties the search path, so a function that names another one without its
-- schema fails in an index or a generated column. Each new function therefore gets a path, which ends with golem_load.
CREATE SCHEMA golem_load;
CREATE FUNCTION golem_load.set_path() RETURNS event_trigger LANGUAGE plpgsql SET search_path = '' AS $$
DECLARE f record;
BEGIN
  FOR f IN SELECT oid::regprocedure AS name, pronamespace::regnamespace AS home
    FROM pg_event_trigger_ddl_commands() JOIN pg_proc ON oid = objid
    WHERE classid = 'pg_proc'::regclass AND prolang NOT IN (12, 13) -- internal, C
      AND coalesce(proconfig::text, '') !~ 'search_path='
  LOOP
    EXECUTE format('ALTER FUNCTION %s SET search_path = %s', f.name, concat_ws(', ', f.home, 'public', (
      SELECT string_agg(quote_ident(nspname), ', ') FROM (
        SELECT nspname FROM pg_namespace WHERE oid >= 16384 AND nspname !~ '^pg_|^golem_load$'
        ORDER BY oid IN (SELECT extnamespace FROM pg_extension) DESC, nspname LIMIT 50) others), 'golem_load'));
  END LOOP;
END $$;
CREATE EVENT TRIGGER golem_load ON ddl_command_end WHEN TAG IN ('CREATE FUNCTION') EXECUTE FUNCTION golem_load.set_path();
