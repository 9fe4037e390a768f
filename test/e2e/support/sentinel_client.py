"""Writes through redis-py's Sentinel client, and prints the master's port after each write: sentinel_client.py NAME PASSWORD PORT..."""
import sys
import time

import redis
from redis.sentinel import Sentinel

name, password, *ports = sys.argv[1:]
sentinel = Sentinel([("127.0.0.1", int(port)) for port in ports], min_other_sentinels=1)
master = sentinel.master_for(name, password=password, db=2)
replica = sentinel.slave_for(name, password=password, db=2)
while True:
    try:
        master.mset({"a": "py", "b": "thon"})
        print(master.connection_pool.master_address[1], b"".join(replica.mget("a", "b")).decode(), flush=True)
    except redis.RedisError as error:
        print(repr(error), flush=True)
    time.sleep(0.1)
