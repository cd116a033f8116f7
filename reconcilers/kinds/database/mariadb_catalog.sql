-- Selects the settings, databases and users of a server, as one mariaRow (mariadb.go) per line.
SELECT JSON_OBJECT('server', JSON_OBJECT(
  'port', @@port,
  'data_dir', @@datadir,
  'version', CAST(SUBSTRING_INDEX(@@version, '.', 1) AS UNSIGNED) * 10000 + CAST(SUBSTRING_INDEX(SUBSTRING_INDEX(@@version, '.', 2), '.', -1) AS UNSIGNED) * 100,
  'admin', CURRENT_USER(),
  'limited', JSON_EXTRACT(IF(EXISTS (
    SELECT 1 FROM information_schema.USER_PRIVILEGES
    WHERE PRIVILEGE_TYPE = 'CREATE USER' AND BINARY REPLACE(GRANTEE, '''', '') = CURRENT_USER()), 'false', 'true'), '$'),
  'validates', JSON_EXTRACT(IF(@@strict_password_validation AND EXISTS (
    SELECT 1 FROM information_schema.PLUGINS WHERE PLUGIN_TYPE = 'PASSWORD VALIDATION' AND PLUGIN_STATUS = 'ACTIVE'), 'true', 'false'), '$'),
  'has_tls', JSON_EXTRACT(IF(@@have_ssl = 'YES', 'true', 'false'), '$'),
  'folds_names', JSON_EXTRACT(IF(@@lower_case_table_names = 1, 'true', 'false'), '$'),
  'replica', JSON_EXTRACT(IF(CONCAT(@@read_only) NOT IN ('0', 'OFF') OR EXISTS (
    SELECT 1 FROM information_schema.GLOBAL_STATUS WHERE VARIABLE_NAME = 'SLAVES_RUNNING' AND VARIABLE_VALUE <> '0'), 'true', 'false'), '$')));
SELECT JSON_OBJECT('encoding', CHARACTER_SET_NAME) FROM information_schema.CHARACTER_SETS;
SELECT JSON_OBJECT('database', JSON_OBJECT(
  'name', SCHEMA_NAME, 'encoding', DEFAULT_CHARACTER_SET_NAME, 'collation', DEFAULT_COLLATION_NAME, 'comment', SCHEMA_COMMENT))
FROM information_schema.SCHEMATA;
SELECT JSON_OBJECT('client', JSON_OBJECT('database', DB, 'user', USER))
FROM information_schema.PROCESSLIST WHERE DB IS NOT NULL AND COMMAND <> 'Quit' AND ID <> CONNECTION_ID();
SELECT JSON_OBJECT('account', JSON_OBJECT('user', User, 'host', Host, 'row', HEX(Priv))) FROM mysql.global_priv;
SELECT JSON_OBJECT('grant', JSON_OBJECT('user', User, 'host', Host, 'pattern', TABLE_SCHEMA, 'privilege', PRIVILEGE_TYPE))
FROM information_schema.SCHEMA_PRIVILEGES JOIN mysql.global_priv ON BINARY GRANTEE = CONCAT('''', User, '''@''', Host, '''');
SELECT JSON_OBJECT('hold', JSON_OBJECT('user', User, 'host', Host, 'how', 'grants')) FROM (
  SELECT User, Host FROM mysql.db WHERE Grant_priv = 'Y'
  UNION SELECT User, Host FROM mysql.tables_priv
  UNION SELECT User, Host FROM mysql.procs_priv
  UNION SELECT User, Host FROM mysql.proxies_priv
  UNION SELECT User, Host FROM mysql.roles_mapping WHERE Admin_option = 'Y') granted;
SELECT JSON_OBJECT('access', JSON_OBJECT('user', User, 'host', Host, 'database', Db, 'on', MIN(what), 'privileges', names)) FROM (
  SELECT User, Host, Db, CONCAT('the table ', Table_name) AS what, CONCAT(Table_priv, ',', Column_priv) AS names FROM mysql.tables_priv
  UNION ALL SELECT User, Host, REPLACE(Db, '\\_', '_'), CONCAT(REPLACE(Db, '\\_', '_'), '.*'), 'Grant option' FROM mysql.db WHERE Grant_priv = 'Y'
  UNION ALL SELECT User, Host, Db, CONCAT('the routine ', CONVERT(Routine_name USING utf8mb4) COLLATE utf8mb4_bin), CONCAT(Proc_priv) FROM mysql.procs_priv) granted
GROUP BY User, Host, Db, names;
SELECT JSON_OBJECT('member', JSON_OBJECT('user', User, 'host', Host, 'role', Role)) FROM mysql.roles_mapping ORDER BY Role;
-- Views, routines, triggers and events stop working without their definer.
SELECT JSON_OBJECT('hold', JSON_OBJECT('user', User, 'host', Host, 'how', 'objects', 'runs', runs, 'database', CONVERT(db USING utf8mb4))) FROM (
  SELECT BINARY db AS db, BINARY definer AS definer, 'routines' AS runs FROM mysql.proc
  UNION SELECT BINARY db, BINARY definer, 'events' FROM mysql.event
  UNION SELECT BINARY TABLE_SCHEMA, BINARY DEFINER, 'views' FROM information_schema.VIEWS WHERE TABLE_SCHEMA <> 'sys'
  UNION SELECT BINARY TRIGGER_SCHEMA, BINARY DEFINER, 'triggers' FROM information_schema.TRIGGERS) defined
JOIN mysql.global_priv ON definer = BINARY CONCAT(User, '@', Host);
