<?php
// Each request needs a session, which is a temporary file.
session_start() or http_response_code(500);
echo "php ", sys_get_temp_dir();
