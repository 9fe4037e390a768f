<?php
// Laravel's cache and its two rate limiters. It keeps a journal as journal.py does, and at the end notes what the cache still has.
require 'Illuminate/Cache/autoload.php';
require 'Illuminate/Redis/autoload.php';

function note($name, $text) {
    file_put_contents(getenv('JOURNAL') . "/$name", str_replace("\n", ' ', $text) . "\n", FILE_APPEND);
}

function check($isSo, $what) {
    if (!$isSo) throw new Exception("not so: $what");
}

$url = parse_url(getenv('REDIS_URL'));
$server = ['host' => $url['host'], 'port' => $url['port'], 'database' => (int) substr($url['path'], 1)];
$redis = new Illuminate\Redis\RedisManager(new Illuminate\Container\Container(), 'phpredis', ['default' => $server]);
$cache = new Illuminate\Cache\Repository(new Illuminate\Cache\RedisStore($redis, 'laravel'));
$limiter = new Illuminate\Cache\RateLimiter($cache);

for ($number = 0; !file_exists(getenv('JOURNAL') . '/stop'); $number++) {
    try {
        $entries = ["page:$number" => "page $number", "title:$number" => "title $number"];
        check($cache->putMany($entries, 3600), 'putMany');
        check($cache->many(array_keys($entries)) === $entries, 'many');
        check($cache->add("once:$number", 1, 3600) && !$cache->add("once:$number", 2, 3600), 'add');
        check($cache->lock("lock:$number", 60)->get(fn () => true), 'lock');
        $cache->tags(['pages'])->put("tagged:$number", 'tagged', 3600);
        check($limiter->hit('visitor', 3600) === $number + 1, 'the limiter counts each hit once');
        $throttle = fn () => $redis->throttle("api:$number")->allow(1)->every(3600)->block(0)->then(fn () => true, fn () => false);
        check($throttle() && !$throttle(), 'throttle');
        note('acknowledged', $number);
    } catch (Throwable $error) {
        note('errors', $error);
    }
    usleep(100000);
}
for ($i = 0; $i < $number; $i++) if ($cache->get("page:$i") === "page $i") note('done', $i);
$cache->tags(['pages'])->flush();
check($cache->tags(['pages'])->get('tagged:0') === null, 'the flush of a tag');
