<?php
// Each request needs a session, which is a temporary file.
session_save_path(sys_get_temp_dir()); // Debian's default is a folder that only its package creates.
session_start() or http_response_code(500);
echo "php ", sys_get_temp_dir();
