"""Counts with Django's cache."""
import os
from django.conf import settings
from django.core.cache import cache
from journal import URL, note, produce

SENTINELS = [('127.0.0.1', int(port)) for port in os.environ['SENTINEL_PORTS'].split()]
backend = {'BACKEND': 'django_redis.cache.RedisCache', 'LOCATION': URL}
if SENTINELS:
    backend['OPTIONS'] = {'CLIENT_CLASS': 'django_redis.client.SentinelClient', 'SENTINELS': SENTINELS}
factory = 'SentinelConnectionFactory' if SENTINELS else 'ConnectionFactory'
settings.configure(CACHES={'default': backend}, DJANGO_REDIS_CONNECTION_FACTORY=f'django_redis.pool.{factory}')

cache.set('views', 0, timeout=None)
produce(lambda number: note('counts', f"{number} {cache.incr('views')}"))
