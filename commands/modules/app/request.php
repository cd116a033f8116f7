<?php
// Managed by golem. request.php SOCKET ROOT PATH HOST SCHEME COOKIES
// Asks PHP-FPM for a path as the site would, and prints the headers of the answer, for the script "probe".
[, $socket, $root, $uri, $host, $scheme, $cookies] = $argv;

const FCGI_BEGIN = 1, FCGI_END = 3, FCGI_PARAMS = 4, FCGI_STDIN = 5, FCGI_STDOUT = 6, FCGI_STDERR = 7;

function fail($message) {
    fwrite(STDERR, trim($message) . "\n");
    exit(1);
}

function record($type, $content = '') {
    return pack('CCnnxx', 1, $type, 1, strlen($content)) . $content;
}

$root = realpath($root);
[$path, $query] = explode('?', $uri, 2) + ['', ''];
$path = rawurldecode($path);
$index = rtrim($path, '/') . '/index';
if (preg_match('~^.+?\.php(?=/|$)~', $path, $match)) {
    $script = $match[0];
    $path_info = substr($path, strlen($script));
} elseif (is_file("$root$index.php")) {
    $script = "$index.php";
} elseif (is_file($root . $path) || is_file("$root$index.html")) {
    exit("Status: 200\n"); // nginx serves it
} else {
    $script = '/index.php';
}

$is_https = $scheme == 'https';
$optional = array_filter(['HTTPS' => $is_https ? 'on' : '', 'PATH_INFO' => $path_info ?? '', 'HTTP_COOKIE' => $cookies]);
$params = '';
foreach ([
    'REQUEST_METHOD' => 'GET', 'REQUEST_URI' => $uri, 'QUERY_STRING' => $query, 'SERVER_PROTOCOL' => 'HTTP/1.1',
    'DOCUMENT_ROOT' => $root, 'SCRIPT_NAME' => $script, 'SCRIPT_FILENAME' => $root . $script,
    'HTTP_HOST' => $host, 'SERVER_NAME' => $host, 'SERVER_PORT' => $is_https ? '443' : '80', 'REQUEST_SCHEME' => $scheme,
    'REMOTE_ADDR' => '127.0.0.1', 'HTTP_USER_AGENT' => 'golem', 'HTTP_ACCEPT' => '*/*',
] + $optional as $name => $value) {
    $params .= pack('NN', strlen($name) | 1 << 31, strlen($value) | 1 << 31) . $name . $value;
}
$pool = @stream_socket_client("unix://$socket", $errno, $error) or fail("connect to $socket: $error");
fwrite($pool, record(FCGI_BEGIN, pack('nx6', 1)) . record(FCGI_PARAMS, $params) . record(FCGI_PARAMS) . record(FCGI_STDIN));

$answer = [FCGI_STDOUT => '', FCGI_STDERR => '', FCGI_END => ''];
do {
    $header = stream_get_contents($pool, 8);
    strlen($header) == 8 or fail("PHP-FPM gave no whole answer for $uri");
    ['type' => $type, 'size' => $size, 'padding' => $padding] = unpack('x/Ctype/x2/nsize/Cpadding', $header);
    $answer[$type] .= substr(stream_get_contents($pool, $size + $padding), 0, $size);
} while ($type != FCGI_END);

if ($answer[FCGI_STDERR] != '') {
    fwrite(STDERR, trim($answer[FCGI_STDERR]) . "\n");
}
echo "Status: 200\n", explode("\r\n\r\n", $answer[FCGI_STDOUT])[0], "\n"; // a later Status replaces the first
