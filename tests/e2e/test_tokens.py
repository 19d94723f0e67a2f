#!/usr/bin/python3
"""Who gets a delegation token, and who is shown one: through a broker, at a controller directly,
and inside an Envelope."""
import base64
import hmac
from typing import Any

from guarded import SECRET, Body, Guarded
from lib import Error, case, main, wait_for

INT64_MAX = 2**63 - 1
USERS = ["alice", "bob", "carol", "eve"]


def create(client: Any, owner: str | None = None, kind: str | None = "User",
           renewers: tuple[str, ...] = ()) -> Body:
    response: Body = client.call(
        "CreateDelegationToken", 3, OwnerPrincipalType=kind, OwnerPrincipalName=owner,
        Renewers=[{"PrincipalType": "User", "PrincipalName": name} for name in renewers],
        MaxLifetimeMs=-1)
    return response


def shown(node: Guarded, user: str, owner: str | None = None, version: int = 3) -> set[str]:
    owners = None if owner is None else [{"PrincipalType": "User", "PrincipalName": owner}]
    response = node.broker(user).call("DescribeDelegationToken", version, Owners=owners)
    assert response["ErrorCode"] == 0, response
    return {token["TokenId"] for token in response["Tokens"]}


def known(node: Guarded, token: Body) -> str:
    """The id of a new token, when the broker knows it."""
    assert token["ErrorCode"] == 0, token
    wait_for(lambda: token["TokenId"] in shown(node, "admin"), 60, "the broker knows the token")
    return str(token["TokenId"])


def authenticate(node: Guarded, token_id: str, key: bytes) -> Any:
    return node.scram(token_id, base64.b64encode(key).decode(), is_token=True)


@case
def a_token_for_another_owner_needs_create_tokens() -> None:
    with Guarded("create", USERS) as node:
        node.allow("alice", ("CREATE_TOKENS", "USER", "User:bob"))
        node.allow("carol", ("CREATE_TOKENS", "USER", "*"))
        node.deny("carol", ("CREATE_TOKENS", "USER", "User:admin"))
        node.allow("eve", ("DESCRIBE_TOKENS", "USER", "User:admin"),
                   ("CREATE_TOKENS", "USER", "admin"), ("ALL", "DELEGATION_TOKEN", "*"))
        for user in USERS:
            for client in node.paths(user):
                for owner in "admin", "admin\0x":
                    refused = create(client, owner)
                    assert (refused["ErrorCode"],
                            refused["Hmac"]) == (Error.DELEGATION_TOKEN_AUTHORIZATION_FAILED, b"")
        for client in node.paths("eve"):
            for kind in "Group", "user", "", None:
                assert create(client, "eve", kind)["ErrorCode"] == \
                    Error.DELEGATION_TOKEN_AUTHORIZATION_FAILED, kind
        made = set()
        for client in node.paths("alice"):
            for named, owner in (None, "alice"), ("", "alice"), ("alice", "alice"), ("bob", "bob"):
                token = create(client, named)
                assert token["PrincipalName"] == owner, token
                made.add(known(node, token))
        assert shown(node, "admin") == made


@case
def owners_and_renewers_are_users_with_usable_names() -> None:
    with Guarded("names", USERS) as node:
        for client in node.paths("admin"):
            for kind in "Group", "", None:
                assert create(client, "bob", kind)["ErrorCode"] == Error.INVALID_PRINCIPAL_TYPE
            for name in "bob\0x", "x" * 32767:
                assert create(client, name)["ErrorCode"] == Error.INVALID_REQUEST
                assert create(client, renewers=(name,))["ErrorCode"] == Error.INVALID_REQUEST
        known(node, create(node.broker("alice"), renewers=("x" * 32762,)))


@case
def a_token_or_no_name_gets_no_token_whatever_the_acls_say() -> None:
    with Guarded("not-allowed", USERS) as node:
        token = create(node.broker("alice"))
        with authenticate(node, known(node, token), token["Hmac"]) as by_token:
            for client in by_token, node.forwarded("alice", True), node.forwarded("ANONYMOUS"):
                for owner in None, "admin":
                    assert create(client,
                                  owner)["ErrorCode"] == Error.DELEGATION_TOKEN_REQUEST_NOT_ALLOWED


@case
def a_token_is_shown_only_to_those_who_may_see_it() -> None:
    with Guarded("describe", [*USERS, "by-id", "by-owner"]) as node:
        node.allow("carol", ("CREATE_TOKENS", "USER", "User:alice"))
        of_admin = known(node, create(node.broker("admin")))
        own = known(node, create(node.broker("alice"), renewers=("bob",)))
        requested = known(node, create(node.broker("carol"), "alice", renewers=("bob",)))
        node.allow("by-id", ("DESCRIBE", "DELEGATION_TOKEN", own))
        node.allow("by-owner", ("DESCRIBE_TOKENS", "USER", "User:admin"))
        node.allow("eve", ("CREATE_TOKENS", "USER", "*"), ("ALL", "CLUSTER", "kafka-cluster"))
        expected: dict[str, set[str]] = {
            "alice": {own, requested}, "bob": {own, requested}, "carol": {requested},
            "by-id": {own}, "by-owner": {of_admin}, "eve": set()}
        for user, tokens in expected.items():
            for version in range(4):
                assert shown(node, user, version=version) == tokens, (user, version)
                assert shown(node, user, "admin", version) == tokens & {of_admin}, (user, version)


@case
def a_new_secret_takes_a_forged_token_from_its_author() -> None:
    """Without an authorizer the node stores what release cf807b4 stored with one."""
    with Guarded("forged", USERS) as node:
        authorizer = node.settings["authorizer.class.name"]
        node.restart({"authorizer.class.name": None})
        token = create(node.broker("eve"), "admin", renewers=("carol",))
        forged = known(node, token)
        node.restart({"authorizer.class.name": authorizer, SECRET: "another"})
        assert shown(node, "admin") == {forged}
        assert shown(node, "eve") == shown(node, "carol") == set()
        assert authenticate(node, forged, token["Hmac"]) is None


@case
def a_blank_secret_disables_tokens() -> None:
    with Guarded("blank", USERS) as node:
        token_id = known(node, create(node.broker("alice")))
        for written, secret in ("", b""), (r"\ \t", b" \t"):
            node.restart({SECRET: written})
            key = hmac.digest(secret, token_id.encode(), "sha512")
            assert authenticate(node, token_id, key) is None
            for client in node.paths("alice"):
                assert create(client)["ErrorCode"] == Error.DELEGATION_TOKEN_AUTH_DISABLED
                for api in "RenewDelegationToken", "ExpireDelegationToken":
                    assert client.call(api, 2, Hmac=key)["ErrorCode"] == \
                        Error.DELEGATION_TOKEN_AUTH_DISABLED
            described = node.broker("alice").call("DescribeDelegationToken", 3, Owners=None)
            assert (described["ErrorCode"],
                    described["Tokens"]) == (Error.DELEGATION_TOKEN_AUTH_DISABLED, [])


@case
def the_longest_lifetimes_do_not_overflow() -> None:
    forever = {"delegation.token.max.lifetime.ms": INT64_MAX,
               "delegation.token.expiry.time.ms": INT64_MAX,
               "connections.max.reauth.ms": INT64_MAX - 1}
    with Guarded("forever", USERS, forever) as node:
        alice = node.broker("alice")
        token = create(alice)
        assert token["ExpiryTimestampMs"] == token["MaxTimestampMs"] == INT64_MAX, token
        for api, period in (("RenewDelegationToken", {"RenewPeriodMs": INT64_MAX}),
                            ("ExpireDelegationToken", {"ExpiryTimePeriodMs": INT64_MAX})):
            response = alice.call(api, 2, Hmac=token["Hmac"], **period)
            assert (response["ErrorCode"], response["ExpiryTimestampMs"]) == (0, INT64_MAX)
        with authenticate(node, known(node, token), token["Hmac"]) as by_token:
            assert by_token.call("Metadata", 12, Topics=[])["Brokers"]


main(own_clusters=True)
