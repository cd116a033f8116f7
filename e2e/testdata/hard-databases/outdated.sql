-- The rows of this database violate some of its objects. golem restores the rows, and names the objects.
CREATE FUNCTION most() RETURNS int LANGUAGE sql IMMUTABLE AS 'select 100';
CREATE DOMAIN small AS int CONSTRAINT is_small CHECK (VALUE <= most());
CREATE TABLE customers (id int PRIMARY KEY);
CREATE TABLE orders (customer int CONSTRAINT buyer REFERENCES customers, total int CONSTRAINT capped CHECK (total <= most()), items small);
INSERT INTO customers VALUES (1), (2);
INSERT INTO orders VALUES (1, 50, 50), (2, 99, 99);
CREATE UNIQUE INDEX one_each ON orders (least(total, most()));
CREATE MATERIALIZED VIEW shares AS SELECT 100 / total FROM orders;

CREATE OR REPLACE FUNCTION most() RETURNS int LANGUAGE sql IMMUTABLE AS 'select 10';
INSERT INTO orders VALUES (1, 0, 0);
SET session_replication_role = replica;
DELETE FROM customers WHERE id = 2;
