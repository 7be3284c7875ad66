<?php
// PDO connects for each transaction, as a web request does. mysqli keeps its connection and its prepared statement, whose parameter
// types it sends only once. See ../drivers.ts.
$url = parse_url(getenv('DATABASE_URL'));
[$client, $database] = [getenv('CLIENT'), substr($url['path'], 1)];
$insert = 'INSERT INTO work (client, n, half) VALUES (?, ?, ?)';
$statement = null;
for ($n = (int) getenv('WORKER'); !file_exists(getenv('STOP')); $n += (int) getenv('WORKERS')) {
    $next = microtime(true) + (float) getenv('PAUSE');
    try {
        if ($client === 'pdo') {
            $db = new PDO("mysql:host={$url['host']};port={$url['port']};dbname=$database", $url['user'], $url['pass']);
            $db->beginTransaction();
            foreach ([1, 2] as $half) $db->prepare($insert)->execute([$client, $n, $half]);
            $db->commit();
            $db = null;
        } else {
            if ($statement === null) {
                $db = new mysqli($url['host'], $url['user'], $url['pass'], $database, $url['port']);
                $statement = $db->prepare($insert);
                $statement->bind_param('sii', $client, $n, $half);
            }
            $db->begin_transaction();
            foreach ([1, 2] as $half) $statement->execute();
            $db->commit();
        }
        echo "$n ok\n";
    } catch (Exception $error) {
        echo "$n error {$error->getCode()} {$error->getMessage()}\n";
        if ($error->getCode() !== 1213) $statement = $db = null;
    }
    usleep((int) max(0, 1e6 * ($next - microtime(true))));
}
