/* The order in which a client tries the addresses of a bootstrap name; see rotation.h. */
#include "net/client/rotation.h"

#include "net/client/client_struct.h"

/* Returns -1 if it is not there. */
static int index_in(const struct address_list *list, const struct address *address)
{
    int i = list->count - 1;
    while (i >= 0 && memcmp(&list->items[i].storage, &address->storage, address->len) != 0) {
        i--;
    }
    return i;
}

void rotation_pick(struct rotation *rotation, struct address_list *addresses, int index)
{
    struct address_list *tried = &rotation->tried;
    struct address *next = &addresses->items[index];
    rotation->count = 0;
    for (int i = 0; i < addresses->count; i++) {
        struct address other = addresses->items[i];
        bool is_alike = other.storage.ss_family == next->storage.ss_family;
        rotation->count += is_alike;
        if (is_alike && i > index && index_in(tried, &other) < index_in(tried, next)) {
            addresses->items[i] = *next;
            *next = other;
        }
    }
    int known = index_in(tried, next);
    if (known >= 0 || tried->count == ADDRESSES_MAX) {
        tried->count--;
        for (int i = known < 0 ? 0 : known; i < tried->count; i++) {
            tried->items[i] = tried->items[i + 1];
        }
    }
    tried->items[tried->count++] = *next;
}

int net_client_address_count(const struct net_client *client)
{
    return (int)max_i64(client->rotation.count, 1);
}
