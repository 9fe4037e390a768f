<?php
// Laravel's Redis queue: `laravel_queue.php PORT backlog COUNT` or `laravel_queue.php PORT large BYTES`. Prints what it saw as JSON.
require 'Illuminate/Queue/autoload.php';
require 'Illuminate/Redis/autoload.php';

[, $port, $scenario, $size] = $argv;
$app = new Illuminate\Container\Container();
$server = ['host' => '127.0.0.1', 'port' => (int) $port, 'database' => 0, 'read_timeout' => 120];
$redis = new Illuminate\Redis\RedisManager($app, 'phpredis', ['default' => $server]);
$queue = new Illuminate\Queue\RedisQueue($redis, $scenario);
$queue->setContainer($app);

if ($scenario === 'backlog') {
    foreach (array_chunk(range(1, $size), 1000) as $numbers) {
        $redis->pipeline(function () use ($queue, $numbers, $size) {
            // The first job has been due for the longest time.
            foreach ($numbers as $number) $queue->later($number - $size - 60, 'SendMail', "mail $number");
        });
    }
    $first = 'mail 1';
} else {
    $first = substr(str_repeat('a "quoted" line/', intdiv($size, 16) + 1), 0, $size);
    $queue->push('SendMail', $first);
}

$counts = fn () => [
    'delayed' => $redis->zcard("queues:$scenario:delayed"),
    'ready' => $redis->llen("queues:$scenario"),
    'reserved' => $redis->zcard("queues:$scenario:reserved"),
];
$before = $counts();
$job = $queue->pop();
$popped = $counts();
$reserved = json_decode($job->getReservedJob(), true);
$job->delete();
echo json_encode([
    'before' => $before,
    'popped' => $popped,
    'deleted' => $counts(),
    'isFirstJob' => $job->payload()['data'] === $first && $reserved['data'] === $first,
    'attempts' => $reserved['attempts'],
]);
