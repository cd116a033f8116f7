<?php
function release() { return file_get_contents("release"); }
