-- No row of this table can be loaded, so golem refuses the dump.
CREATE FUNCTION twice(int) RETURNS int LANGUAGE sql IMMUTABLE AS 'select 2 * $1';
CREATE TABLE numbers (n int, doubled int GENERATED ALWAYS AS (twice(n)) STORED);
INSERT INTO numbers VALUES (1);
CREATE OR REPLACE FUNCTION twice(int) RETURNS int LANGUAGE sql IMMUTABLE AS 'select $1 / 0';
