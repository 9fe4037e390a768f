"""Threads that increment one key through redis-py's Sentinel client until SIGTERM. argv: the sentinel ports."""
import json
import signal
import sys
import threading

from redis.sentinel import Sentinel

signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGTERM})
stopping = threading.Event()
answers = []
errors = []


def work():
    master = Sentinel([("127.0.0.1", int(port)) for port in sys.argv[1:]]).master_for("mymaster")
    while not stopping.is_set():
        try:
            answers.append(master.incr("count"))
        except Exception as error:
            errors.append(repr(error))


threads = [threading.Thread(target=work) for _ in range(4)]
for thread in threads:
    thread.start()
signal.sigwait({signal.SIGTERM})
stopping.set()
for thread in threads:
    thread.join()
print(json.dumps({"answered": len(answers), "errors": errors}))
