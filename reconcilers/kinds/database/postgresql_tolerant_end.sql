-- Runs last, and removes all that the load has added. The first setting keeps the dump's event triggers from firing.
SET session_replication_role = replica;
SELECT format('ALTER FUNCTION %s RESET search_path', oid::regprocedure) FROM pg_proc
WHERE EXISTS (SELECT FROM unnest(proconfig) setting WHERE setting ~ '^search_path=.*, golem_load$') \gexec
DROP SCHEMA golem_load CASCADE;
