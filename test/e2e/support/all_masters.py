"""redis-py's cluster client and its commands for all masters: all_masters.py PORT. Prints what it found, as JSON."""
import json
import sys

import redis

client = redis.RedisCluster(host="127.0.0.1", port=int(sys.argv[1]), read_from_replicas=True)
names = [f"item:{i}" for i in range(100)]
for name in names:
    client.set(name, 1)
found = len(set(client.scan_iter()))
counted = client.dbsize(target_nodes=client.PRIMARIES)
client.flushall()
left = sum(client.exists(name) for name in names)
print(json.dumps({"masters": len(client.get_primaries()), "found": found, "counted": counted, "left": left}))
