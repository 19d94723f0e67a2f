/* What a client knows of its peer, and giving it up. */
#include "net/client/client_struct.h"
#include "net/stream/stream.h"

void client_forget_ranges(struct net_client *client)
{
    for (int i = 0; i < WIRE_API_SLOTS; i++) {
        client->ranges[i] = (struct version_range){.min = -1, .max = -1};
    }
}

int16_t net_client_max_version(const struct net_client *client, int16_t api)
{
    int slot = wire_api_slot(api);
    return slot < 0 ? -1 : client->ranges[slot].max;
}

int16_t net_client_min_version(const struct net_client *client, int16_t api)
{
    int slot = wire_api_slot(api);
    return slot < 0 ? -1 : client->ranges[slot].min;
}

void client_break(struct net_client *client, enum stream_end why, const char *reason)
{
    if (client->link != NULL) {
        stream_close(&client->link->stream, why, reason);
    }
}
