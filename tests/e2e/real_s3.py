#!/usr/bin/python3
"""The object store and a tiered cluster on real S3 servers: `make e2e-s3`."""
import random

import stores
import tiers
from lib import Cluster, admin, case, main, produce_all, read_all, wait_for
from mock_s3 import SECRET
from s3_servers import Minio, Radosgw, Server
from stores import Store

S3 = "craft.remote.s3."


def store_conforms(s3: Server) -> None:
    with Store([*s3.settings(), "craft.remote.prefix=x/y"]) as store:
        for check in stores.CONFORMANCE:
            check(store)
        stores.put_many(store, stores.MANY_KEYS)
        stores.pages_have_each_key_once(store, stores.MANY_KEYS)
        body = random.Random(2).randbytes(64 << 20)
        store.put("segment", body)
        assert store.get("segment") == body
        assert store.health()["errors"] == 4, ("only ranges beyond the end", store.run("health"))
    upload = stores.new_file(bytes(8 << 20))
    for pair, code in (("secret.access.key=wrong", "SignatureDoesNotMatch"),
                       ("access.key.id=wrong", "InvalidAccessKeyId"),
                       ("bucket=missing", "NoSuchBucket")):
        with Store([*s3.settings(), S3 + pair]) as store:
            for request in (("list", "", 0), ("get", "k", 0, 0, ""), ("put", "k", upload),
                            ("delete", "k"), ("delete", "k", "l")):
                result = store.run(*request)
                assert result.error == "config" and code in result.why, (request, result)


def cluster_tiers(s3: Server) -> None:
    """Records leave the disks, are read back, and leave the bucket with their topic."""
    settings = [*s3.settings(), "craft.remote.prefix=cluster"]
    cluster = Cluster(controllers=1, overrides=[
        *tiers.settings(settings), "craft.remote.timeout.ms=30000",
        "craft.remote.deleted.topic.grace.ms=0"])
    cluster.start()
    topic = tiers.new_topic(cluster, "tiered")
    values = [random.Random(i).randbytes(10000) for i in range(1000)]
    produce_all(cluster, topic, ({"value": value} for value in values))
    tiers.wait_until_local_start(cluster, topic, 0, 800)
    assert [message.value() for message in read_all(cluster, topic)[0]] == values
    with Store(settings) as store:
        def segments() -> list[str]:
            return [key for key, _ in store.listing("") if key.endswith(".segment")]
        assert segments()
        client = admin(cluster)
        client.delete_topics([topic])[topic].result(30)
        wait_for(lambda: not segments(), 60, "the topic's objects are deleted")
    cluster.stop()
    assert not any(SECRET in cluster.log_text(node) for node in cluster.nodes)


@case
def minio() -> None:
    with Minio() as s3:
        store_conforms(s3)
        with Store([*s3.settings(), f"{S3}endpoint=http://localhost:{s3.port}",
                    S3 + "addressing=virtual"]) as store:
            for check in stores.CONFORMANCE:
                check(store)


@case
def minio_with_tls() -> None:
    with Minio(stores.new_certificate()) as s3:
        store_conforms(s3)
        cluster_tiers(s3)


@case
def radosgw() -> None:
    with Radosgw() as s3:
        store_conforms(s3)
        cluster_tiers(s3)


main(own_clusters=True)
