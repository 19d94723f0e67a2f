/* See address.h. */
#include "cli/client/address.h"

#include "base/text.h"

bool client_server_parse(struct arena *arena, struct slice item, struct metadata_address *out)
{
    struct slice scheme;
    struct slice text;
    if (!text_split_at(item, slice_str("://"), &scheme, &text)) {
        text = item;
    }
    return metadata_address_parse(arena, text, out) && out->port != 0 && out->host[0] != '\0';
}
