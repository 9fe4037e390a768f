"""Enqueues jobs for RQ."""
from journal import URL, produce
from redis import Redis
from rq import Queue

queue = Queue(connection=Redis.from_url(URL))
produce(lambda number: queue.enqueue('journal.note', 'done', number))
