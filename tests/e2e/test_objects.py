#!/usr/bin/python3
"""The object store by itself: a directory, and S3 on good and bad days (mock_s3.py)."""
import os
import shutil
import subprocess

import mock_s3
import stores
import tiers
from lib import BIN, Cluster, case, main, produce_all, read_all, wait_for
from mock_s3 import MockS3
from stores import Store, new_file

S3 = "craft.remote.s3."
SHORT_TIMEOUT = "craft.remote.timeout.ms=400"
LONG_TIMEOUT = "craft.remote.timeout.ms=600000"  # what is retried does not end within a test


def is_refused(store: Store, *words: str) -> None:
    """Every kind of request fails without a retry, and no message has a secret."""
    for request in (("get", "k", 0, 0, ""), ("list", "", 0), ("put", "k", new_file(b"1")),
                    ("delete", "k"), ("delete", "k", "l")):
        result = store.run(*request)
        assert result.error == "config" and all(word in result.why for word in words), result
        assert "s3cret" not in result.why and mock_s3.SECRET not in result.why, result
    assert store.health()["failing"] and "s3cret" not in store.log()


@case
def a_directory_conforms() -> None:
    root = tiers.new_store()
    with Store([f"craft.remote.directory={root}/", "craft.remote.prefix=/x/y"]) as store:
        for check in stores.CONFORMANCE:
            check(store)
        for key in stores.MANY_KEYS:
            os.makedirs(os.path.dirname(f"{root}/x/y/{key}"), exist_ok=True)
            os.rename(new_file(b"1"), f"{root}/x/y/{key}")
        os.makedirs(f"{root}/x/y/p/left/by/a/crash")
        stores.pages_have_each_key_once(store, stores.MANY_KEYS)
    assert os.listdir(root + "/.tmp") == []


@case
def processes_share_a_directory_and_remove_old_temporary_files() -> None:
    root = tiers.new_store()
    os.mkdir(root + "/.tmp")
    for name in ("old", "new"):
        os.rename(new_file(b"1"), f"{root}/.tmp/{name}")
    os.utime(root + "/.tmp/old", (0, 0))
    settings = [f"craft.remote.directory={root}"]
    with Store(settings) as one, Store(settings) as other:
        for i in range(20):  # the delete removes the directory that the put needs
            call = other.begin("delete", f"a/b/{i - 1}")
            one.put(f"a/b/{i}", b"1")
            assert other.wait(call).error == "ok"
        assert other.listing("") == [("a/b/19", 1)]
    assert os.listdir(root + "/.tmp") == ["new"]


@case
def a_missing_directory_is_not_an_empty_store() -> None:
    root = tiers.new_store()
    with Store([f"craft.remote.directory={root}", LONG_TIMEOUT]) as store:
        shutil.rmtree(root)
        is_refused(store, root, "craft.remote.directory")
        os.mkdir(root)
        for request in (("put", "k", new_file(b"1")), ("get", "k", 0, 0, ""), ("list", "", 0),
                        ("delete", "k")):
            assert store.health()["failing"], "each verb fails until it has worked"
            store.must(*request)
        assert not store.health()["failing"]


@case
def s3_conforms_by_path_by_virtual_host_and_with_tls() -> None:
    certificate = stores.new_certificate()
    plain, virtual, tls = MockS3(), MockS3(), MockS3(certificate)
    for s3, more in ((plain, ["craft.remote.prefix=x/y/"]),
                     (virtual, [f"{S3}endpoint=HTTP://localhost:{virtual.port}/",
                                S3 + "addressing=virtual"]),
                     (tls, [f"{S3}ca.file={certificate[0]}"])):
        s3.page_size = 2
        with Store(s3.settings() + more) as store:
            for check in stores.CONFORMANCE:
                check(store)
    assert all(key.startswith("x/y/") for key in plain.objects)
    assert ("GET", "/r/large") in virtual.requests
    for more in ([f"{S3}ca.file="], [f"{S3}ca.file={stores.new_certificate()[0]}"],
                 [f"{S3}ca.file={certificate[0]}", f"{S3}endpoint=https://localhost:{tls.port}"]):
        with Store(tls.settings() + more) as store:
            result = store.run("list", "", 0)
            assert result.error == "config" and "ca.file" in result.why, result
    plain.page_size = 1000
    plain.objects = dict.fromkeys([*stores.MANY_KEYS, "p/"], b"1")
    with Store(plain.settings()) as store:
        stores.pages_have_each_key_once(store, stores.MANY_KEYS)


@case
def transient_faults_are_retried() -> None:
    s3 = MockS3()
    body = bytes(range(256)) * 9
    with Store(s3.settings()) as store:
        for fault in ("slow down", "200 with an error", "web server", "reset", "damaged upload",
                      "throttled", "throttled by KMS"):
            s3.objects.clear()
            s3.inject(fault)
            store.put("k", body)
            assert s3.objects == {"k": body} and not s3.faults, fault
        for fault in ("internal error", "short body", "wrong range", "no range", "lost response"):
            s3.inject(fault)
            assert store.get("k", 3, 1000) == body[3:1003] and not s3.faults, fault
        for fault in ("short body", "web server"):
            s3.inject(fault)
            assert store.get("k") == body, fault
        for fault in ("200 with an error", "web server"):
            s3.inject(fault)
            assert store.listing("") == [("k", len(body))], fault
        for fault in ("200 with an error", "web server", "one key fails", "not implemented"):
            s3.objects = dict.fromkeys("abc", b"")
            s3.inject(fault, "POST")
            s3.inject("slow down", "DELETE", "/bkt/b")
            store.must("delete", *"abc")
            assert not s3.objects, fault
            s3.heal()
        assert [target[-1] for method, target in s3.requests if method == "DELETE"] == [*"abbc"]
        health = store.health()
        assert health["errors"] >= 15 and not health["failing"], health


@case
def stalls_and_outages_end_at_the_deadline() -> None:
    s3 = MockS3()
    s3.objects["k"] = bytes(100000)
    with Store([*s3.settings(), SHORT_TIMEOUT]) as store:
        for fault in ("stall", "stalled body", "slow down"):
            s3.inject(fault, times=None)
            calls = [store.begin("get", "k", 0, 0, "") for _ in range(20)]  # some are queued
            assert {store.wait(call).error for call in calls} == {"io"}, fault
            assert store.health()["failing"]
            s3.heal()
        wait_for(lambda: store.run("get", "k", 0, 0, "").error == "ok", 30, "the store is back")
        assert not store.health()["failing"] and store.log().count("request failed") == 1


@case
def stalled_uploads_hold_up_nothing_and_can_be_cancelled() -> None:
    s3 = MockS3()
    s3.objects["k"] = bytes(1 << 20)
    s3.inject("stall", "PUT", "upload", times=None)
    path = new_file(bytes(300000))
    with Store([*s3.settings(), LONG_TIMEOUT]) as store:
        calls = [store.begin("put", f"upload{i}", path) for i in range(20)]
        wait_for(lambda: len(s3.requests) == 4, 30, "four uploads")
        store.put("small", b"1")
        assert len(store.get("k", 0, 1 << 20)) == 1 << 20 and len(store.listing("")) == 2
        for call in (calls[0], calls[4]):
            store.begin("cancel", call=call)
        wait_for(lambda: ("PUT", "/bkt/upload5") in s3.requests, 30, "the next upload")
    assert store.results[calls[0]].empty() and store.results[calls[4]].empty()


@case
def an_operators_mistakes_are_named_at_once() -> None:
    s3 = MockS3()
    for more, words in ((["secret.access.key=s3cret"], ["secret key is wrong"]),
                        (["access.key.id=s3cret"], ["InvalidAccessKeyId"]),
                        (["bucket=other"], ["NoSuchBucket", "s3://other/"]),
                        (["region=eu-west-1"], [S3 + "region", "is in us-east-1"])):
        with Store([*s3.settings(), LONG_TIMEOUT, *(S3 + pair for pair in more)]) as store:
            is_refused(store, *words)
    with Store([*s3.settings(), LONG_TIMEOUT]) as store:
        for fault, word in (("access denied", "s3:ListBucket"), ("redirect", "is in eu-west-3"),
                            ("web server's 404", S3 + "endpoint")):
            s3.inject(fault, times=None)
            is_refused(store, word)
            s3.heal()
        s3.inject("reset", "PUT")
        store.put("large", bytes(300000))
        assert "large" in s3.objects
        s3.clock_offset_s = 1200
        is_refused(store, "clock")
        s3.inject("reset", "PUT", times=None)  # as a server that refuses an upload may do
        assert "clock" in store.run("put", "large", new_file(bytes(300000))).why
    assert not any("moved" in target for _, target in s3.requests)


@case
def a_success_vouches_only_for_its_verb_and_its_folder() -> None:
    s3 = MockS3()
    s3.inject("denied with details", "DELETE", "/locked/", times=None)
    with Store(s3.settings()) as store:
        for other in ("list", "", 0), ("delete", "open/k"), ("delete", "open/k"):
            why = store.run("delete", "locked/k").why
            assert all(word in why for word in ("no role", "request id 4F2A", "kms:Decrypt")), why
            store.must(*other)
            assert other[0] == "delete" or store.health()["failing"]
        assert store.health()["failing"]
        s3.heal()
        store.must("delete", "locked/k")
        assert not store.health()["failing"]


@case
def uploads_have_the_headers_that_a_policy_demands() -> None:
    s3 = MockS3()
    s3.keys[mock_s3.KEY_ID] = mock_s3.SECRET, "token"
    s3.upload_headers = {"x-amz-server-side-encryption": "aws:kms",
                         "x-amz-server-side-encryption-aws-kms-key-id": "alias/k",
                         "x-amz-storage-class": "STANDARD_IA"}
    pairs = "session.token=token sse=aws:kms sse.kms.key.id=alias/k storage.class=STANDARD_IA"
    with Store([*s3.settings(), *(S3 + pair for pair in pairs.split())]) as store:
        store.put("k", b"1")
    assert "does not encrypt" in Store(["craft.remote.directory=.", S3 + "sse=AES256"]).refusal()


@case
def the_region_of_the_environment_is_tried_before_the_default() -> None:
    s3 = MockS3()
    for s3.region, is_set, requests in (("eu-west-1", False, 2), ("us-east-1", False, 3),
                                        ("us-east-1", True, 2)):
        more = [S3 + "region=us-east-1"] if is_set else []
        s3.requests.clear()
        s3.objects["k"] = b""
        with Store(s3.settings() + more, AWS_REGION="eu-west-1") as store:
            store.must("delete", "k")
            assert store.listing("") == [] and len(s3.requests) == requests, s3.requests
            s3.region = "ap-south-1"
            is_refused(store, "is in ap-south-1")


@case
def bad_settings_are_refused_at_startup() -> None:
    s3 = MockS3()
    for pair in ("endpoint=127.0.0.1:9", f"endpoint={s3.url}/bkt", "bucket=s3://b", "bucket=",
                 "endpoint=http://a:s3cret@127.0.0.1", "endpoint=http://127.0.0.1:99999",
                 "addressing=virtual", "secret.access.key=", "secret.access.key=s3cret two",
                 "sse=kms", "sse.kms.key.id=k", "storage.class=GLACIER",
                 "ca.file=/nonexistent", "proxy=s3cret", "proxy=http://127.0.0.1",
                 f"proxy=http://127.0.0.1:{s3.port}/s3cret@127.0.0.1:{s3.port}",
                 f"proxy=http://a:s3cret@b@127.0.0.1:{s3.port}"):
        said = Store([*s3.settings(), S3 + pair]).refusal()
        assert S3 + pair.split("=")[0] in said and "s3cret" not in said, said
    for pair, words in (("craft.remote.prefix=a/../b", "craft.remote.prefix"),
                        ("craft.remote.directory=.", "only one store"),
                        (S3 + "credentials=auto", "there are no keys"),
                        (S3 + "credentials=instance", "there is no default"),
                        (S3 + "credentials=container", "there is no default")):
        assert words in Store([*s3.settings(False), pair]).refusal(), pair
    assert not s3.requests
    store = Store(["remote.log.storage.manager.class.name=com.example.Plugin"])
    assert store.process.wait(60) == 0 and store.said.startswith("no store")
    assert "no store is configured" in store.log() and "runs no Java classes" in store.log()


@case
def only_the_setting_names_a_proxy() -> None:
    s3, proxy = MockS3(), MockS3()
    keys = {"AWS_ACCESS_KEY_ID": mock_s3.KEY_ID, "AWS_SECRET_ACCESS_KEY": mock_s3.SECRET + "\n"}
    with Store(s3.settings(False), http_proxy=proxy.url, ALL_PROXY=proxy.url, **keys) as store:
        store.put("direct", b"")
    with Store([*s3.settings(), f"{S3}proxy=http://a:p%40ss@127.0.0.1:{proxy.port}/"],
               no_proxy="*") as store:
        store.put("by-proxy", b"")
    assert list(s3.objects) == ["direct"] and proxy.requests == [("PUT", s3.url + "/bkt/by-proxy")]


@case
def profile_files_are_read_as_people_save_them_and_again_after_a_rotation() -> None:
    s3 = MockS3()
    text = ("[default]\r\naws_access_key_id=other\r\n# Kafka\r\n [ profile kafka ] ; new\r\n"
            "AWS_Access_Key_Id = {} # ours\r\n\taws_secret_access_key=\"{}\"  \r\n[next]\r\n"
            "aws_session_token=other")
    for encoding in ("utf-8-sig", "utf-8"):
        path = new_file(text.format(mock_s3.KEY_ID, mock_s3.SECRET).encode(encoding))
        settings = [*s3.settings(False), f"{S3}profile.file={path}"]
        with Store(settings, AWS_PROFILE="kafka") as store:
            store.put("k", b"")
    assert "needs aws_access_key_id" in Store(settings).refusal()
    assert "no section [none]" in Store(settings, AWS_PROFILE="none").refusal()
    with Store(settings, AWS_PROFILE="kafka") as store:
        s3.keys = {"next": ("se/cr+et", None)}
        os.rename(new_file(text.format("next", "se/cr+et").encode()), path)
        store.run("list", "", 0)
        store.put("k", b"")


@case
def temporary_keys_are_fetched_and_renewed() -> None:
    s3 = MockS3()

    def source(name: str, path: str, token: str) -> Store:
        file = new_file(token.encode() + b"\r\n")
        return Store([*s3.settings(False), f"{S3}credentials={name}",
                      f"{S3}credentials.endpoint={s3.url}{path}"], AWS_ROLE_ARN="arn:role/a",
                     AWS_WEB_IDENTITY_TOKEN_FILE=file, AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE=file,
                     AWS_CONTAINER_CREDENTIALS_RELATIVE_URI="/container")

    for name, path, token in (("auto", "/sts", mock_s3.WEB_TOKEN), ("instance", "", ""),
                              ("container", "", mock_s3.CONTAINER_TOKEN)):
        before = len(s3.keys)
        with source(name, path, token) as store:
            s3.inject("internal error")
            stores.put_many(store, [*"abcde"])
            assert len(s3.keys) == before + 1, name
            s3.expired.add(s3.last_key_id)
            stores.put_many(store, [*"abcde"])
            assert len(s3.keys) == before + 2 and "session=" not in store.log(), name
    with source("web-identity", "/sts", "s3cret") as store:
        store.begin("list", "", 0)
        wait_for(lambda: "InvalidIdentityToken" in store.log(), 30, "the cause is logged")
        assert store.health()["failing"] and "s3cret" not in store.log()
    with source("web-identity", "/sts", mock_s3.WEB_TOKEN) as store:
        s3.inject("identity provider away", times=2)
        store.put("k", b"")
    with Store([*s3.settings(False), S3 + "credentials=container"],
               AWS_CONTAINER_CREDENTIALS_FULL_URI=s3.url + "/container",
               AWS_CONTAINER_AUTHORIZATION_TOKEN=mock_s3.CONTAINER_TOKEN) as store:
        store.put("k", b"")
    with source("container", "", "s3cret") as store:
        is_refused(store, "HTTP 401")
    s3.key_life_s = 2
    with source("instance", "", "") as store:
        store.put("k", b"")
        first = s3.last_key_id
        wait_for(lambda: store.listing("") and s3.last_key_id != first, 30, "new keys")
        assert store.health()["errors"] == 0
    s3.key_life_s, before = -60, len(s3.keys)
    with source("instance", "", "") as store:  # keys that work although they have expired
        for key in "abcde":
            store.put(key, b"")
        assert len(s3.keys) == before + 1
    s3.inject("stall", times=None)
    s3.requests.clear()
    with source("instance", "", "") as store:  # it closes while it waits for keys
        store.begin("list", "", 0)
        wait_for(lambda: s3.requests, 30, "the request for a token")


@case
def temporary_keys_work_with_the_glibc_of_rhel_7() -> None:
    s3 = MockS3()
    with Store([*s3.settings(False), S3 + "credentials=instance",
                f"{S3}credentials.endpoint={s3.url}"], AS_OLD_GLIBC="1") as store:
        store.put("k", b"")
    assert s3.last_key_id.startswith("temporary")


@case
def without_md5_keys_are_deleted_one_by_one() -> None:
    s3 = MockS3()
    s3.uploads_need_md5 = False
    for variable, method in ("AS_FIPS", "DELETE"), ("AS_USUAL", "POST"):
        with Store(s3.settings(), **{variable: "1"}) as store:
            stores.put_many(store, [*"abc"])
            s3.requests.clear()
            store.must("delete", *"abc")
        assert not s3.objects and {sent for sent, _ in s3.requests} == {method}, s3.requests


@case
def a_cluster_tiers_to_s3_and_shows_no_secret() -> None:
    s3 = MockS3()
    s3.first_page_is_empty = True
    s3.inject("access denied", times=None)
    cluster = Cluster(controllers=1, brokers=1, overrides=tiers.settings(s3.settings()))
    cluster.start()
    wait_for(lambda: "AccessDenied" in cluster.log_text("controller-1"), 30, "the cause is logged")
    s3.heal()
    for fault, method in (("slow down", "PUT"), ("lost response", "PUT"), ("short body", "GET")):
        s3.inject(fault, method, ".segment")
    topic = tiers.new_topic(cluster, "tiered", replicas=1)
    values = [bytes([i]) * 100000 for i in range(30)]
    produce_all(cluster, topic, ({"value": value} for value in values))
    tiers.wait_until_local_start(cluster, topic, 0, 1)
    assert [message.value() for message in read_all(cluster, topic)[0]] == values
    assert not s3.faults
    shown = subprocess.check_output(
        [BIN + "/kafka-configs", "--bootstrap-server", cluster.bootstrap, "--describe", "--all",
         "--entity-type", "brokers", "--entity-name", "1"], text=True)
    assert S3 + "secret.access.key=null sensitive=true" in shown
    cluster.stop()
    shown += "".join(map(cluster.log_text, cluster.nodes))
    assert mock_s3.SECRET not in shown and mock_s3.KEY_ID not in shown


main(own_clusters=True)
