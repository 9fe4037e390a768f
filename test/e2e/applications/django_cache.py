"""Fills Django's cache, and at the end notes what it still has."""
from django.conf import settings
from django.core.cache import cache
from journal import URL, note, produce

settings.configure(CACHES={'default': {'BACKEND': 'django_redis.cache.RedisCache', 'LOCATION': URL, 'TIMEOUT': 3600}})


def entries(number):
    return {f'page:{number}': {'number': number}, f'views:{number}': number}


def step(number):
    cache.set_many(entries(number))
    assert cache.get_many(entries(number)) == entries(number), 'get_many'
    with cache.lock(f'lock:{number}', timeout=3600):
        assert cache.incr(f'views:{number}') == number + 1, 'incr'


produce(step)
for key in cache.iter_keys('page:*'):
    note('done', cache.get(key)['number'])
cache.delete_pattern('page:*')
assert cache.keys('page:*') == []
cache.clear()
assert cache.keys('*') == []
