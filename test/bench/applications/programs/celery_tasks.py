"""A Celery application; run as a program it sends tasks."""
import os
from urllib.parse import urlparse
from celery import Celery
from journal import URL, note, produce

PORTS = os.environ['SENTINEL_PORTS'].split()
app = Celery('jobs', broker=URL)
if PORTS:
    url = urlparse(URL)
    app.conf.broker_url = ';'.join(f'sentinel://127.0.0.1:{port}{url.path}' for port in PORTS)
    app.conf.broker_transport_options = {'master_name': url.hostname}


@app.task(name='work')
def work(number):
    note('done', number)


if __name__ == '__main__':
    produce(work.delay)
