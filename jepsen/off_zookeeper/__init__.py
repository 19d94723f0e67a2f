"""A cluster of Apache Kafka on ZooKeeper moves to craft broker by broker, under faults.

    cluster.py        the nodes; a broker's machine has both programs
    await_session.py  runs before each start of Apache Kafka
    step.py           one `craft migrate replace` or `revert`
    faults.py         faults of ZooKeeper, and those that are aimed at a change of the stage
    trial.py          the order of the steps, and the checks between them

ZooKeeper's sessions last 6 s. The commands have --force and run on the broker's machine amid
the faults; migrate.log has their output. For an ISR that does not recover, a broker's log has
what Apache Kafka proposed and what it did with each response (log4j.properties).

Apache Kafka 2.1.1 can fail this test by itself: after a NullPointerException in its ZooKeeper
client a broker never renews its session. So can 2.8.2: if a leader gets a new epoch while its
AlterIsr request is pending, the late response discards its next proposal, and that ISR stays
as it is until the next election. Also, if its session expires while it creates a replica
("makeFollower will be skipping the state change"), that replica is offline until it restarts.
Before 3.6 a leader appends a delayed write after its transaction's abort marker (KIP-890). That
transaction hangs, and the final reads stop at it; the batch's leader epoch tells who took it.
"""
