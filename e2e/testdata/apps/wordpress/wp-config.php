<?php
$fault = file_get_contents(__DIR__ . '/fault');
if ($fault == 'crash') throw new Error('planted crash');
if ($fault == '500') exit(http_response_code(500));
define('DB_NAME', 'shop');
define('DB_USER', 'shop');
define('DB_PASSWORD', getenv('DB_PASSWORD'));
define('DB_HOST', '127.0.0.1');
define('WP_CONTENT_DIR', __DIR__ . '/wp-content');
define('WP_HTTP_BLOCK_EXTERNAL', true);
define('DISABLE_WP_CRON', true);
$table_prefix = 'wp_';
require_once ABSPATH . 'wp-settings.php';
