"""RedisVL's indexes, filters and queries against the server at the URL in the first argument."""
import sys

from redisvl.index import SearchIndex
from redisvl.query import CountQuery, FilterQuery, HybridQuery, RangeQuery, TextQuery, VectorQuery
from redisvl.query.filter import Geo, GeoRadius, Num, Tag, Text
from redisvl.redis.utils import array_to_buffer

for storage, algorithm in [("hash", "hnsw"), ("json", "flat")]:
    vector = {"dims": 2, "distance_metric": "l2", "algorithm": algorithm, "datatype": "float32"}
    fields = [{"name": kind, "type": kind} for kind in ["tag", "text", "numeric", "geo"]]
    schema = {
        "index": {"name": storage, "prefix": storage, "storage_type": storage},
        "fields": [*fields, {"name": "v", "type": "vector", "attrs": vector}],
    }
    index = SearchIndex.from_dict(schema, redis_url=sys.argv[1])
    index.create(overwrite=True)
    rows = [
        {
            "tag": f"team-{n % 2}",
            "text": "senior engineers" if n == 3 else "cook",
            "numeric": n,
            "geo": f"{n},0",
            "v": [n, 0] if storage == "json" else array_to_buffer([n, 0], "float32"),
        }
        for n in range(6)
    ]
    index.load(rows, id_field="numeric")

    def numbers(query):
        return [int(row["numeric"]) for row in index.query(query)]

    assert numbers(VectorQuery([9, 0], "v", ["numeric"], Tag("tag") != "team-1", num_results=2)) == [4, 2]
    assert numbers(RangeQuery([0, 0], "v", ["numeric"], Num("numeric") > 0, distance_threshold=4)) == [1, 2]
    near = Geo("geo") == GeoRadius(5, 0, 10, "km")
    assert numbers(FilterQuery((Text("text") % "eng*") | near, ["numeric"], sort_by="numeric")) == [3, 5]
    words = TextQuery("an engineer", "text", filter_expression=Tag("tag") == "team-1", return_fields=["numeric"], stopwords=None)
    assert numbers(words) == [3]
    for method, wanted in [(None, [0, 3, 1]), ("RRF", [0, 3, 1]), ("LINEAR", [3, 0, 1])]:
        options = {"combination_method": method, "linear_alpha": 0.8, "num_results": 3, "stopwords": None}
        assert numbers(HybridQuery("engineer", "text", [0, 0], "v", return_fields=["numeric"], **options)) == wanted
    assert index.query(CountQuery("*")) == index.info()["num_docs"] == 6
    assert SearchIndex.from_existing(storage, redis_url=sys.argv[1]).schema.fields["v"].attrs.dims == 2
    assert index.clear() == 6
    index.delete()
    assert not index.exists()
