/* The addresses of servers, as commands are given them. */
#ifndef CLI_CLIENT_ADDRESS_H
#define CLI_CLIENT_ADDRESS_H

#include "metadata/settings/addresses.h"

/* HOST:PORT or, as Java's clients allow, PLAINTEXT://HOST:PORT. False: it is neither. */
bool client_server_parse(struct arena *arena, struct slice item, struct metadata_address *out);

#endif
