-- A plain pg_restore refuses this database, and golem restores all of it.
CREATE EXTENSION unaccent;
CREATE EXTENSION earthdistance CASCADE;
CREATE ROLE clerk;
CREATE ROLE auditor;
CREATE SCHEMA "Office" AUTHORIZATION clerk;
CREATE FUNCTION plain(text) RETURNS text LANGUAGE sql IMMUTABLE AS 'select lower(unaccent($1))';
CREATE FUNCTION fixed(text) RETURNS text LANGUAGE sql IMMUTABLE SET search_path = public AS 'select plain($1)';
CREATE DOMAIN word AS text CHECK (plain(VALUE) <> '');
CREATE DOMAIN tag AS text CHECK (plain(VALUE) <> 'none');
CREATE TABLE zones (name text);
INSERT INTO zones VALUES ('north');
CREATE FUNCTION is_zone(text) RETURNS boolean LANGUAGE sql AS 'select exists (select from zones where name = $1)';
CREATE TABLE people (
  id serial PRIMARY KEY, name word CONSTRAINT named CHECK (plain(name) <> 'nobody'), tags tag[], zone text CHECK (is_zone(zone)),
  sorted text GENERATED ALWAYS AS (plain(name)) STORED, lat float8, lon float8);
COMMENT ON CONSTRAINT named ON people IS 'it''s a rule';
INSERT INTO people (name, tags, zone, lat, lon) VALUES ('Zoë', '{a}', 'north', 1, 2), (E'René\n\\.\n', '{b}', 'north', 3, 4);
-- PostgreSQL 17 builds the index and the view only while plain has a search path. The RESET imitates an upgraded database.
ALTER FUNCTION plain SET search_path = public;
CREATE INDEX ON people (plain(name));
CREATE INDEX ON people USING gist (ll_to_earth(lat, lon));
CREATE MATERIALIZED VIEW initials AS SELECT left(plain(name), 1) FROM people;
ALTER FUNCTION plain RESET search_path;
CREATE TABLE visits (day int CHECK (day > 0)) PARTITION BY RANGE (day);
CREATE TABLE visits_rest PARTITION OF visits DEFAULT;
INSERT INTO visits VALUES (1);
CREATE TABLE "Office"."Pay slips" (reader name, amount int);
INSERT INTO "Office"."Pay slips" VALUES ('auditor', 1), ('clerk', 2);
ALTER TABLE "Office"."Pay slips" OWNER TO clerk, ENABLE ROW LEVEL SECURITY;
CREATE POLICY own ON "Office"."Pay slips" USING (reader = current_user);
GRANT SELECT ON "Office"."Pay slips" TO auditor;
SELECT lo_from_bytea(4242, 'a large object');
-- This view needs a setting of the database, which the scratch database does not have.
ALTER DATABASE complete SET shop.currency = 'EUR';
SET shop.currency = 'EUR';
CREATE MATERIALIZED VIEW currency AS SELECT current_setting('shop.currency');
CREATE TABLE audit (tag text);
CREATE FUNCTION log_ddl() RETURNS event_trigger LANGUAGE plpgsql AS 'begin insert into public.audit values (tg_tag); end';
CREATE EVENT TRIGGER log_ddl ON ddl_command_end WHEN TAG IN ('ALTER FUNCTION', 'DROP SCHEMA') EXECUTE FUNCTION log_ddl();
