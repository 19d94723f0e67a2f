/* The network layer: event loops, listeners, Kafka requests served, Kafka requests sent.
 *
 *   loop.h     a loop: time, timers, tasks, blocking work on threads, signals, memory budget
 *   threads.h  network threads and replication threads, each with a loop
 *   conn.h     what the user of a connection may know about it
 *   server.h   listeners and the dispatch of requests; how a request is answered
 *   client.h   one logical connection to a node, with calls that time out
 *   http.h     pages of HTTP: a listener of its own with a table of paths
 *   http_client.h  blocking HTTP requests, for worker threads
 *
 * Threading: a loop belongs to the thread that runs it. Everything here is called on the thread of
 * the loop that owns the object, except where a function says "any thread". Before net_loop_run()
 * the creating thread counts as the loop's.
 *
 * What net/ asks of the operating system is in net/os/, so that a simulated system can take its
 * place at link time. All time comes from the loop. */
#ifndef NET_NET_H
#define NET_NET_H

#include "net/client/client.h"
#include "net/http/http.h"
#include "net/http/http_client.h"
#include "net/loop/loop.h"
#include "net/server/conn.h"
#include "net/server/server.h"
#include "net/threads.h"

#endif
