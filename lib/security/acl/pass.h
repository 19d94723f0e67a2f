/* What the files of the guard share; private to security/acl/. */
#ifndef SECURITY_ACL_PASS_H
#define SECURITY_ACL_PASS_H

#include "security/acl/needs.h"

/* The answer for one thing that was denied: an item of one of the response's lists. */
struct acl_refused {
    struct acl_refused *next;
    const char *inside; /* the list is in an item of this one, NULL: in the response, */
    struct slice of;    /* whose first text this is */
    const char *list;
    const void *item;
};

struct acl_pass {
    int16_t api;
    int16_t version;
    struct arena *arena;
    struct acl_client client;
    struct acl_refused *refused; /* the first one */
    struct acl_refused **last;
    bool emptied; /* nothing is left of what was asked for */
};

/* "Groups.Topics.Name" in parts: the last one is a field, the others are lists. */
enum { ACL_PATH_WORDS = 3 };
struct acl_path {
    char words[ACL_PATH_WORDS][40];
    int count;
};

struct acl_path acl_path_of(const char *names);

/* Is there a way in which the row is fulfilled for that name? */
bool acl_is_met(struct acl_guard *guard, const struct acl_request *r, const struct acl_need *need,
                struct slice name);

/* finish.c: what single APIs tell beyond their lists. `response` is a copy; its lists are not. */
void acl_finish(struct acl_guard *guard, const struct acl_request *r, void *response);

#endif
