-- Runs after the rows are loaded. A CHECK that they violate comes back as NOT VALID. Selects these as JSON for []Missing.
DO $$
DECLARE c record; addition text;
BEGIN
  FOR c IN SELECT * FROM golem_load.checks ORDER BY id LOOP
    addition := format('ALTER %s %s ADD CONSTRAINT %I %s', c.kind, c.target, c.name, c.definition);
    BEGIN
      EXECUTE addition;
    EXCEPTION WHEN others THEN
      UPDATE golem_load.checks SET cause = SQLERRM WHERE id = c.id;
      EXECUTE addition || ' NOT VALID';
    END;
    EXECUTE format('COMMENT ON CONSTRAINT %I ON %s %s IS %L', c.name, nullif(c.kind, 'TABLE'), c.target, c.note);
    COMMIT;
  END LOOP;
END $$;
SELECT json_agg(json_build_object('object', format('the constraint %s on %s', name, target), 'cause', 'it is NOT VALID now: ' || cause) ORDER BY id)
FROM golem_load.checks WHERE cause IS NOT NULL;
