"""redis-py's own JSON and Bloom calls, with its defaults. Argument: the port."""
import sys

import redis

client = redis.Redis(port=int(sys.argv[1]), decode_responses=True)
json, bloom = client.json(), client.bf()


def check(got, wanted):
    assert got == wanted, f"{got!r} is not {wanted!r}"


check(json.set("py:a", "$", {"id": 2**63 - 1, "name": "Zoë", "tags": [], "on": True}), True)
check(json.set("py:b", ".", {"id": 1}, nx=True), True)
check(json.mget(["py:a", "py:b", "py:none"], ".id"), [2**63 - 1, 1, None])
check(json.arrappend("py:a", "$.tags", "x", {"y": 1.5}), [2])
check(json.arrinsert("py:a", ".tags", 0, None), 3)
check(json.arrindex("py:a", ".tags", "x"), 1)
check(json.arrpop("py:a", ".tags"), {"y": 1.5})
check(json.strappend("py:a", "!", ".name"), 5)
check(json.toggle("py:a", ".on"), False)
check(json.type("py:a", "$.*"), ["integer", "string", "array", "boolean"])
check(json.objkeys("py:b"), ["id"])
check(json.get("py:a", "$.name", "$.tags"), {"$.name": ["Zoë!"], "$.tags": [[None, "x"]]})
check(json.pipeline().numincrby("py:b", "$.id", 2).delete("py:b").execute(), [[3], 1])

check(bloom.create("py:f", 0.001, 1000, expansion=4), True)
check(bloom.madd("py:f", "a", "b", "a"), [1, 1, 0])
check(bloom.insert("py:f", ["c"], noCreate=True), [1])
check(bloom.mexists("py:f", "c", "d"), [1, 0])
info = bloom.info("py:f")
check((info.capacity, info.insertedNum, info.expansionRate), (1000, 3, 4))
check([module["name"] for module in client.module_list()][:2], ["ReJSON", "bf"])
