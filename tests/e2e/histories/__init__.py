"""Random histories of well-formed requests, for test_histories.py.

client.py    the names of a history, and what a client remembers of its responses
requests.py  which requests are sent, and the values of their fields
stored.py    what the node has stored under those names
history.py   runs one history and checks its responses
"""
