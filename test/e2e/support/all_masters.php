<?php
// phpredis or Predis as a cluster client, with commands for all masters: all_masters.php phpredis|predis PORT. Prints what it found, as JSON.
[, $library, $port] = $argv;
if ($library === 'phpredis') {
    $client = new RedisCluster(null, ["127.0.0.1:$port"]);
    $masters = $client->_masters();
    $onEach = fn (...$words) => array_map(fn ($master) => $client->rawCommand($master, ...$words), $masters);
} else {
    require '/usr/share/php/Predis/Autoloader.php';
    Predis\Autoloader::register();
    $client = new Predis\Client(["tcp://127.0.0.1:$port"], ['cluster' => 'redis']);
    $masters = iterator_to_array($client, false);
    // It forgets the slots when it adds a node, and would ask again only after a redirection.
    $client->getConnection()->askSlotsMap();
    $onEach = fn (...$words) => array_map(fn ($master) => $master->executeRaw($words), $masters);
}
$names = array_map(fn ($i) => "item:$i", range(0, 99));
foreach ($names as $name) $client->set($name, 1);
$found = count(array_merge(...$onEach('KEYS', '*')));
$counted = array_sum($onEach('DBSIZE'));
$onEach('FLUSHALL');
$left = array_sum(array_map(fn ($name) => $client->exists($name), $names));
echo json_encode(['masters' => count($masters), 'found' => $found, 'counted' => $counted, 'left' => $left]);
