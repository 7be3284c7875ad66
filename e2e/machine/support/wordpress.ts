/** Debian's WordPress, which needs the packages wordpress, wordpress-theme-twentytwentythree, php-cli and php-mysql. */
import { cp, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';

const CONFIG = `<?php
$url = parse_url(getenv('DATABASE_URL'));
define('DB_HOST', $url['host'] . ':' . $url['port']);
define('DB_NAME', substr($url['path'], 1));
define('DB_USER', $url['user']);
define('DB_PASSWORD', urldecode($url['pass']));
define('DB_CHARSET', 'utf8mb4');
define('WP_HOME', 'http://' . $_SERVER['HTTP_HOST']);
define('WP_HTTP_BLOCK_EXTERNAL', true);
define('DISABLE_WP_CRON', true);
$table_prefix = 'wp_';
require_once ABSPATH . 'wp-settings.php';
`;

/** Makes a copy that connects to DATABASE_URL. */
export async function copyWordpress(to: string): Promise<void> {
  await cp('/usr/share/wordpress', to, { recursive: true });
  // Debian's file reads the settings from /etc.
  await rm(join(to, 'wp-config.php'));
  await writeFile(join(to, 'wp-config.php'), CONFIG);
}
