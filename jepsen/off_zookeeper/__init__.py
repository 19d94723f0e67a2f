"""A cluster of Apache Kafka on ZooKeeper moves to craft broker by broker, under faults.

    cluster.py        the nodes; a broker's machine has both programs
    await_session.py  runs before each start of Apache Kafka
    step.py           one `craft migrate replace` or `revert`
    faults.py         faults of ZooKeeper, and those that are aimed at a change of the stage
    trial.py          the order of the steps, and the checks between them
"""
