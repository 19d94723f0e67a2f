"""The parts of kafka_compare.py.

    node.py       a node of craft, or a broker of Apache Kafka on ZooKeeper, with the same settings
    stores.sh     certificates and stores, as keytool and openssl make them
    apis.py       the oldest version of each API of clients
    clients.py    each client with each of its mechanisms
    tls.py        certificates, stores, cipher suites and host names
    burrow.py     Burrow's lag through a rolling migration
"""
