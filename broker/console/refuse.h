/* Requests that the console refuses. */
#ifndef BROKER_CONSOLE_REFUSE_H
#define BROKER_CONSOLE_REFUSE_H

#include "net/http/http.h"
#include "net/http/http_status.h"

/* With a sentence for people. */
void console_refuse(struct net_http_request *req, int status, const char *why);

#endif
