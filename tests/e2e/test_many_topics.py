"""The console on a cluster of 10,000 topics."""
import sys

from confluent_kafka.admin import NewTopic

from browser import LISTENER, Browser, is_installed, place
from lib import SKIPPED, Cluster, admin, case, main


@case
def a_page_needs_few_requests_and_elements() -> None:
    cluster = Cluster("large", 1, 1, [LISTENER])
    cluster.start()
    client = admin(cluster)
    for first in range(0, 10000, 1000):
        topics = [NewTopic(f"topic-{i}", 1, 1) for i in range(first, first + 1000)]
        for future in client.create_topics(topics, operation_timeout=120).values():
            future.result(120)
    with Browser(place(cluster, "broker-1")) as browser:
        for path, text in [("/", "10,000"), ("/brokers/1", "node.id"),
                           ("/topics/topic-9999", "cleanup.policy"), ("/topics", "of 10,000")]:
            browser.open(path, text)
            requests, elements = browser.cost()
            assert requests <= 20 and elements <= 2000, (path, requests, elements)
        browser.press("Filter Topics", "topic-4711")
        assert [row[0] for row in browser.rows("Topics")] == ["topic-4711"]


if not is_installed():
    print("no chromium: `scripts/deps.sh browser` installs it")
    sys.exit(SKIPPED)
main(own_clusters=True)
