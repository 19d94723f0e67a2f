/* Finds out about all peers at once which ones are worth waiting for. The requests name no topic,
 * so they need no permission and change nothing. A peer that lacks their version has responded to
 * the handshake, which must do. */
#include "cli/client/client_struct.h"

enum { METADATA_VERSION = 12, CREATE_PARTITIONS_VERSION = 1 };

static void on_probe(void *arg, enum err e, const void *response, struct net_response *raw)
{
    (void)response;
    (void)raw;
    struct peer *peer = arg;
    /* After a quick failure a call costs no time either, and reports the cause. */
    peer->is_suspect &= err_class(e) == ERR_CLASS_RETRY &&
                        net_now_ms(peer->loop) - peer->probe_sent_ms >= OPTIONAL_MS;
    peer->probe_sent_ms = 0;
}

void client_probe_suspect(struct peer *peer)
{
    struct wire_metadata_request request = {0};
    if (peer->is_suspect && peer->probe_sent_ms == 0) {
        peer->probe_sent_ms = net_now_ms(peer->loop);
        net_client_set_address(peer->probe_net, peer->given.host, peer->given.port);
        net_call(peer->probe_net,
                 &(struct net_call_args){WIRE_API_METADATA, METADATA_VERSION, &request, REQUEST_MS,
                                         .done = on_probe, .arg = peer});
    }
}

void client_probe(struct client *client, struct list *peers)
{
    int64_t now_ms = net_now_ms(client->loop);
    if (peers->next == peers->prev) {
        return; /* the call itself finds out about a sole peer */
    }
    LIST_EACH(at, peers)
    {
        struct peer *peer = LIST_ENTRY(at, struct peer, link);
        if (!peer->is_suspect && (peer->probe_ms == 0 || now_ms - peer->probe_ms >= REQUEST_MS)) {
            peer->is_suspect = true;
            peer->probe_ms = now_ms;
        }
        client_probe_suspect(peer);
    }
}

static void on_forwarded(void *arg, enum err e, const void *response, struct net_response *raw)
{
    (void)response;
    (void)raw;
    struct peer *peer = arg;
    peer->forwarding = err_class(e) == ERR_CLASS_RETRY ? FORWARDING_UNKNOWN : FORWARDING_WORKS;
}

static struct peer *find_server(const struct client *client, enum forwarding forwarding)
{
    LIST_EACH(at, &client->servers)
    {
        if (LIST_ENTRY(at, struct peer, link)->forwarding == forwarding) {
            return LIST_ENTRY(at, struct peer, link);
        }
    }
    return NULL;
}

/* A broker without a controller holds a change, which cannot be taken back. This request can be
 * abandoned. The first server gets it alone, and all others only if that one is late. */
void client_choose_forwarder(struct client *client, int64_t limit_ms)
{
    struct wire_create_partitions_request request = {.timeout_ms = ATTEMPT_MS,
                                                     .validate_only = true};
    int64_t begin_ms = net_now_ms(client->loop);
    int64_t alone_ms = min_i64(PROBE_AFTER_MS, limit_ms / 2);
    struct list *next = client->servers.next;
    struct peer *peer = NULL;
    while ((peer = find_server(client, FORWARDING_WORKS)) == NULL) {
        int64_t took_ms = net_now_ms(client->loop) - begin_ms;
        bool is_idle = find_server(client, FORWARDING_IN_TEST) == NULL;
        if (took_ms >= limit_ms || (is_idle && next == &client->servers)) {
            break;
        }
        if (next != &client->servers && (is_idle || took_ms >= alone_ms)) {
            peer = LIST_ENTRY(next, struct peer, link);
            next = next->next;
            peer->forwarding = FORWARDING_IN_TEST;
            net_call(peer->net,
                     &(struct net_call_args){WIRE_API_CREATE_PARTITIONS, CREATE_PARTITIONS_VERSION,
                                             &request, .done = on_forwarded, .arg = peer});
        } else {
            net_loop_step(client->loop, (took_ms < alone_ms ? alone_ms : limit_ms) - took_ms);
        }
    }
    if (peer != NULL) {
        list_remove(&peer->link);
        list_add_head(&client->servers, &peer->link);
    }
    while ((peer = find_server(client, FORWARDING_IN_TEST)) != NULL) {
        peer->forwarding = FORWARDING_UNKNOWN;
        net_client_disconnect(peer->net); /* later requests would wait behind this one */
    }
}
