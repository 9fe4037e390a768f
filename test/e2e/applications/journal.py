"""How the applications talk to their test: a line for each event in files of the folder JOURNAL, and files that the test puts there."""
import itertools
import os
import time

URL = os.environ['REDIS_URL']
PAUSE_MS = int(os.environ.get('PAUSE_MS', 100))


def path(name):
    return os.path.join(os.environ['JOURNAL'], name)


def note(name, text):
    with open(path(name), 'a') as file:
        file.write(f'{text}\n')


def produce(step):
    """Calls step with 0, 1, 2 ... until there is a file `stop`. One that fails is not repeated. The first one also connects, so it is not timed."""
    longest_ms = 0
    for number in itertools.count():
        if os.path.exists(path('stop')):
            return
        began = time.monotonic()
        try:
            step(number)
            note('acknowledged', number)
        except Exception as error:
            note('errors', repr(error))
        took_ms = 1000 * (time.monotonic() - began)
        if number > 0 and took_ms > longest_ms:
            longest_ms = took_ms
            note('longest', longest_ms)
        time.sleep(PAUSE_MS / 1000)
