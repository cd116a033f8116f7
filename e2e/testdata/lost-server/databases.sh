# Adds what people do by hand to a host that has the databases and users shop (PostgreSQL) and blog (MariaDB).
cd /
runuser -u postgres -- psql -Xq -v ON_ERROR_STOP=1 shop <<'END'
CREATE ROLE readers;
CREATE ROLE analyst LOGIN PASSWORD 'by-hand' IN ROLE readers CONNECTION LIMIT 5;
CREATE ROLE "Audit; ""x"" TO y" BYPASSRLS;
COMMENT ON ROLE readers IS E'it''s two;\n-- lines \\';
ALTER ROLE shop CREATEDB;
ALTER ROLE shop SET search_path = public, app;
ALTER ROLE analyst IN DATABASE shop SET work_mem = '8MB';
ALTER DATABASE shop SET timezone = 'Europe/Berlin';
GRANT CONNECT ON DATABASE shop TO readers;
CREATE EXTENSION IF NOT EXISTS citext;
SET ROLE shop;
CREATE TABLE prices (id serial PRIMARY KEY, name citext);
INSERT INTO prices (name) VALUES ('tea');
GRANT SELECT ON prices TO readers;
RESET ROLE;
CREATE DATABASE "old notes" TEMPLATE template0 ENCODING 'LATIN1' LOCALE 'C' OWNER analyst CONNECTION LIMIT 7;
\connect "old notes"
CREATE TABLE notes AS SELECT 'caf' || chr(233) AS text;
\connect postgres
CREATE TABLE stray AS SELECT 'in postgres' AS text;
END
mariadb blog <<'END'
CREATE SEQUENCE numbers NOCACHE;
CREATE TABLE tags (id int PRIMARY KEY DEFAULT nextval(numbers), name varchar(20));
CREATE TABLE uses (tag int REFERENCES tags (id));
CREATE DEFINER = blog@localhost TRIGGER used AFTER INSERT ON tags FOR EACH ROW INSERT INTO uses VALUES (NEW.id);
CREATE DEFINER = blog@localhost FUNCTION loud(name varchar(20)) RETURNS varchar(20) DETERMINISTIC RETURN UPPER(name);
CREATE DEFINER = blog@localhost VIEW loud_tags AS SELECT loud(name) AS name FROM tags;
CREATE EVENT tidy ON SCHEDULE EVERY 1 YEAR STARTS '2037-01-01' DO DELETE FROM uses;
INSERT INTO tags (name) VALUES ('news');
CREATE DATABASE `old notes` COLLATE latin1_german1_ci COMMENT 'by hand';
CREATE TABLE `old notes`.notes WITH SYSTEM VERSIONING AS SELECT 'draft' AS text;
UPDATE `old notes`.notes SET text = 'final';
CREATE ROLE readers;
CREATE USER analyst@localhost IDENTIFIED BY 'by-hand' WITH MAX_USER_CONNECTIONS 5;
GRANT SELECT ON blog.* TO readers;
GRANT readers TO analyst@localhost;
SET DEFAULT ROLE readers FOR analyst@localhost;
GRANT EXECUTE ON FUNCTION loud TO analyst@localhost;
GRANT ALL ON `old notes`.* TO analyst@localhost;
GRANT SELECT (text) ON `old notes`.notes TO blog@localhost;
GRANT PROCESS ON *.* TO blog@localhost;
END
