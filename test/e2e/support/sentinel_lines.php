<?php
// Predis: sentinel_lines.php NAME PASSWORD PORT... Writes each line of stdin with a client that lives on, and reads it as a new request of a web
// application would: with a new client, whose first read goes to a replica.
require '/usr/share/php/Predis/Autoloader.php';
Predis\Autoloader::register();

[, $name, $password] = $argv;
$sentinels = array_map(fn ($port) => "tcp://127.0.0.1:$port?timeout=5", array_slice($argv, 3));
$options = ['replication' => 'sentinel', 'service' => $name, 'parameters' => ['password' => $password, 'database' => 3]];
$writer = new Predis\Client($sentinels, $options);
while (($line = fgets(STDIN)) !== false) {
    try {
        $writer->set('php', trim($line));
        $reader = new Predis\Client($sentinels, $options);
        $value = $reader->get('php');
        $role = $reader->getConnection()->getCurrent()->executeCommand(Predis\Command\RawCommand::create('ROLE'))[0];
        echo "$value $role\n";
    } catch (Exception $error) {
        echo $error->getMessage(), "\n";
    }
}
