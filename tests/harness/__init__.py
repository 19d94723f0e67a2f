"""Real nodes and clusters for tests and benchmarks. End-to-end tests import it through e2e/lib.py.

    node.py      one process of craft or Apache Kafka, and the check of its end
    cluster.py   the nodes of `craft cluster`, and others beside them
    barrier.py   waiting until all brokers have applied a change of metadata
    roles.py     which role reads a setting
    clients.py   creating, writing and reading topics with librdkafka
    metrics.py   a node's HTTP pages
    errors.py    the protocol's error codes
    cases.py     running the cases of a file
    base.py      directories and wait_for()
"""
