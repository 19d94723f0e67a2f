"""Certificates that expire soon are logged and measured."""
import time

from certificates import install, install_keystore, issue
from lib import Node, case, free_port, fresh_dir, main, scrape, wait_for
from own_nodes import listeners

BUNDLE = 33  # more than TLS_PRIVATE_TRUSTSTORE_MAX


def wait_for_days(node: Node, **days: int) -> None:
    def shown() -> set[tuple[str, str, int]]:
        return {(labels["role"], labels["certificate"], round((value - time.time()) / 86400))
                for labels, value in scrape(node)["craft_tls_certificate_expiry_timestamp_seconds"]}
    wanted = {(role, *row) for role in ("broker", "controller") for row in days.items()}
    wait_for(lambda: shown() == wanted, 30, f"days left: {days}")


@case
def both_roles_follow_their_stores() -> None:
    folder = fresh_dir("expiry")
    root = issue(folder, "root", 300)
    middle = issue(folder, "middle", 200, "root")
    truststore = install(f"{folder}/truststore.pem", root)
    quorum = free_port()
    node = Node(f"{folder}/node", {
        "process.roles": "broker,controller", "node.id": 1, "craft.http.listener": "127.0.0.1:0",
        "listeners": listeners(SSL=free_port(), CONTROLLER=quorum),
        "listener.security.protocol.map": "SSL:SSL,CONTROLLER:SSL",
        "inter.broker.listener.name": "SSL", "controller.listener.names": "CONTROLLER",
        "controller.quorum.voters": f"1@127.0.0.1:{quorum}", "ssl.truststore.location": truststore,
        "ssl.keystore.location": install_keystore(
            folder, "node", issue(folder, "node", 100, "middle"), middle)})
    node.format()
    node.start()
    node.wait_for_line("lifecycle: unfenced")
    wait_for_days(node, own=100, chain=200, issuer=300, trusted=300)

    clients = issue(folder, "clients", 3)
    install(truststore, root, clients)
    install_keystore(folder, "node", issue(folder, "node", 5, "middle"),
                     issue(folder, "middle", 4, "root"))
    wait_for_days(node, own=5, chain=4, issuer=300, trusted=3)

    install(truststore, root, clients, issue(folder, "clients", 250))
    wait_for_days(node, own=5, chain=4, issuer=300, trusted=250)
    install(truststore, root, *(issue(folder, f"public-{n}", 1) for n in range(BUNDLE)))
    wait_for_days(node, own=5, chain=4, issuer=300)

    for listener in "SSL", "CONTROLLER":
        for kind, subject in ("own", "node"), ("chain", "middle"), ("trusted", "clients"):
            line = (f"WARN  tls: certificate expires soon listener={listener} as=server "
                    f'certificate={kind} subject="CN={subject}"')
            assert node.log().count(line) == 1, line


main(own_clusters=True)
