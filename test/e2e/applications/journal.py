"""How the applications talk to their test: a line for each event in files of the folder JOURNAL, and files that the test puts there."""
import itertools
import os
import time

URL = os.environ['REDIS_URL']


def path(name):
    return os.path.join(os.environ['JOURNAL'], name)


def note(name, text):
    with open(path(name), 'a') as file:
        file.write(f'{text}\n')


def produce(step):
    """Calls step with 0, 1, 2 ... until there is a file `stop`. One that fails is not repeated."""
    for number in itertools.count():
        if os.path.exists(path('stop')):
            return
        try:
            step(number)
            note('acknowledged', number)
        except Exception as error:
            note('errors', repr(error))
        time.sleep(0.1)
