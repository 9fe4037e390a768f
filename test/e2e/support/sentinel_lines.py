"""redis-py's Sentinel client: sentinel_lines.py NAME PASSWORD PORT... Writes each line of stdin to the master, and prints what a replica then has."""
import sys

import redis
from redis.sentinel import Sentinel

name, password, *ports = sys.argv[1:]
sentinel = Sentinel([("127.0.0.1", int(port)) for port in ports], min_other_sentinels=1)
master = sentinel.master_for(name, password=password, db=2)
replica = sentinel.slave_for(name, password=password, db=2, decode_responses=True)
for line in sys.stdin:
    try:
        master.set("python", line.strip())
        print(replica.get("python"), replica.role()[0], flush=True)
    except redis.RedisError as error:
        print(repr(error), flush=True)
