"""Transactions of redis-py over keys of any names."""
from journal import URL, note, produce
from redis import Redis

redis = Redis.from_url(URL, decode_responses=True)
produce(lambda number: redis.pipeline().rpush('numbers', number).incr('count').execute())
numbers = redis.lrange('numbers', 0, -1)
assert len(set(numbers)) == len(numbers) == int(redis.get('count'))
for number in numbers:
    note('done', number)
