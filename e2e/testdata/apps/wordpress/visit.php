<?php
// Loads WordPress up to its database, which is as much as a small host can do forty times a second.
define('SHORTINIT', true);
require __DIR__ . '/wp-load.php';
if ($_POST || file_get_contents('php://input')) file_put_contents(getenv('HOME') . '/posts', "$_SERVER[QUERY_STRING]\n", FILE_APPEND);
$wpdb->query('DO SLEEP(0.05)');
readfile(__DIR__ . '/public/release');
