<?php
require '../vendor/autoload.php';
if ($_SERVER['REQUEST_METHOD'] == 'POST') file_put_contents(getenv('HOME') . '/posts', "$_SERVER[QUERY_STRING]\n", FILE_APPEND);
if ($_SERVER['REQUEST_URI'] == '/long') header('Link: ' . str_repeat('a', 9000));
echo release();
