"""Real nodes and clusters for tests and benchmarks. End-to-end tests import it through e2e/lib.py.

    node.py      one process of craft or Apache Kafka, and the check of its end
    cluster.py   the nodes of `craft cluster`, and others beside them
    barrier.py   waiting until all brokers have applied a change of metadata
    machine.py   machines in namespaces, with units that restart
    systemctl.py the stand-in for a machine's service manager
    roles.py     which role reads a setting
    clients.py   creating, writing and reading topics with librdkafka
    metrics.py   a node's HTTP pages
    errors.py    the protocol's error codes
    cases.py     running the cases of a file
    unread.py    options that a command was given and never read
    base.py      directories and wait_for()

  Node              one process of craft or Apache Kafka. An unexpected exit status fails the
                    test, and so does a log with a sanitizer report, a failed assertion or a
                    setting of the other role. Nodes that a case creates are stopped and
                    checked when it ends. refuses() and exits() expect an error
  Cluster           the nodes of craft cluster, on free ports; node(name) is one of them, and
                    add() makes another. broker= and controller= are the settings of a role;
                    each of overrides= goes to the roles that read it
  cluster.settle()  returns when every broker that is up and not paused has applied the
                    quorum's high watermark. new_topic(), start() of all nodes,
                    wait_until_whole(), wait_until_fenced(), wait_until_unfenced() and changes
                    through cli_lib.at() end with it. Call it after any other change of
                    metadata. It needs a quorum, and does nothing with CRAFT_BOOTSTRAP
  wait_for()        for what the cluster does by itself, such as deleting a segment
"""
