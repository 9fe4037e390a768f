"""Keeps Django's sessions in its cache, and at the end notes those that are still there."""
from django.conf import settings
from journal import URL, note, produce

settings.configure(
    SECRET_KEY='not a secret',
    SESSION_ENGINE='django.contrib.sessions.backends.cache',
    CACHES={'default': {'BACKEND': 'django_redis.cache.RedisCache', 'LOCATION': URL, 'KEY_PREFIX': 'site'}},
)
from django.contrib.sessions.backends.cache import SessionStore  # noqa: E402

keys = []


def step(number):
    session = SessionStore()
    session['number'] = number
    session.create()
    session.cycle_key()
    keys.append(session.session_key)


produce(step)
for key in keys:
    note('done', SessionStore(key)['number'])
