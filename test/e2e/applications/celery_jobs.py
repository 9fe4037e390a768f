"""A Celery application with results; run as a program it sends tasks."""
from celery import Celery
from journal import URL, note, produce

app = Celery('jobs', broker=URL, backend=URL)


@app.task(name='work')
def work(number):
    note('done', number)
    return number


if __name__ == '__main__':
    assert work.delay(-1).get() == -1
    produce(work.delay)
