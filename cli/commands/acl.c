/* craft acl: who may do what, written as one would say it. */
#include <ctype.h>

#include "base/text.h"
#include "cli/client/admin/acls.h"
#include "cli/client/admin/configs.h"
#include "metadata/image/delta.h"
#include "security/acl/authorizer.h"
#include "security/acl/groups.h"

/* "User:alice read topic clicks", and for ACLs "allow" or "deny" in front of it. */
struct sentence {
    struct metadata_acl acl; /* of its first operation */
    int8_t operations[16];
    int operation_count;
};

#define ABOUT_WORDS \
    "PRINCIPAL is `User:alice`, `Group:NAME`, or `User:*` for all. OPERATION is a " \
    "comma-separated\n" \
    "list of all, read, write, create, delete, alter, describe, describe-configs, " \
    "alter-configs,\n" \
    "idempotent-write, …. RESOURCE is `topic NAME`, `group NAME`, `transactional-id NAME`,\n" \
    "`delegation-token ID`, `user User:NAME` or `cluster`. A name that ends in a star is a\n" \
    "prefix, and a star alone matches all; --literal turns that off."

static void read_operations(struct cli *cli, const char *text, struct sentence *out)
{
    struct slice rest = slice_str(text);
    struct slice item;
    while (text_item(&rest, ',', &item)) {
        int8_t operation = metadata_acl_operation_parse(item);
        cli_require(cli, operation >= METADATA_OPERATION_ALL,
                    "unknown operation \"%.*s\": expected all, read, write, create, delete, alter, "
                    "describe, …",
                    SLICE_ARG(item));
        cli_require(cli, out->operation_count < (int)ARRAY_LEN(out->operations),
                    "too many operations");
        out->operations[out->operation_count++] = operation;
    }
    cli_require(cli, out->operation_count > 0, "an operation is missing, like read");
    out->acl.operation = out->operations[0];
}

static void read_name(struct cli *cli, const char *name, struct metadata_acl *acl)
{
    size_t len = strlen(name);
    bool is_prefix = len > 1 && name[len - 1] == '*' && !cli_has(cli, "literal");
    acl->pattern_type = is_prefix ? METADATA_PATTERN_PREFIXED : METADATA_PATTERN_LITERAL;
    acl->resource_name = slice_of(name, is_prefix ? len - 1 : len);
}

/* PRINCIPAL OPERATION RESOURCE [NAME] */
static void read_sentence(struct cli *cli, const char *const *words, int count,
                          struct sentence *out)
{
    cli_require(
        cli, count >= 3,
        "expected PRINCIPAL OPERATION RESOURCE [NAME], such as `User:alice read topic clicks`");
    cli_require(cli, strchr(words[0], ':') != NULL,
                "invalid principal \"%s\": expected TYPE:NAME, such as User:alice", words[0]);
    out->acl.principal = slice_str(words[0]);
    read_operations(cli, words[1], out);
    out->acl.resource_type = metadata_acl_resource_parse(slice_str(words[2]));
    cli_require(cli, out->acl.resource_type >= METADATA_RESOURCE_TOPIC,
                "unknown resource type \"%s\"", words[2]);
    bool has_name = out->acl.resource_type != METADATA_RESOURCE_CLUSTER;
    cli_require(cli, count == (has_name ? 4 : 3), has_name ? "%s needs one name" : "%s has no name",
                words[2]);
    read_name(cli, has_name ? words[3] : METADATA_CLUSTER_NAME, &out->acl);
}

static void check_rule(struct cli *cli)
{
    struct sentence *s = cli->state = ARENA_NEW(&cli->arena, struct sentence);
    s->acl.permission = metadata_acl_permission_parse(slice_str(cli->args.words[0]));
    cli_require(cli, s->acl.permission >= METADATA_PERMISSION_DENY,
                "the first word is allow or deny, not \"%s\"", cli->args.words[0]);
    read_sentence(cli, cli->args.words + 1, cli->args.word_count - 1, s);
}

/* ---- rows ---- */

static const char *lower(struct arena *arena, const char *name)
{
    char *text = arena_str(arena, slice_str(name));
    for (char *c = text; *c != '\0'; c++) {
        *c = (char)(*c == '_' ? '-' : tolower(*c));
    }
    return text;
}

static void put_row(struct cli *cli, const struct metadata_acl *acl)
{
    struct arena *arena = &cli->arena;
    TABLE_ROW(&cli->out, lower(arena, metadata_acl_permission_name(acl->permission)),
              acl->principal, acl->host, lower(arena, metadata_acl_operation_name(acl->operation)),
              lower(arena, metadata_acl_resource_name(acl->resource_type)),
              lower(arena, metadata_acl_pattern_name(acl->pattern_type)), acl->resource_name);
}

static const struct table_column columns[] = {{"PERMISSION", "permission", TABLE_TEXT},
                                              {"PRINCIPAL", "principal", TABLE_TEXT},
                                              {"HOST", "host", TABLE_TEXT},
                                              {"OPERATION", "operation", TABLE_TEXT},
                                              {"RESOURCE", "resource", TABLE_TEXT},
                                              {"PATTERN", "pattern", TABLE_TEXT},
                                              {"NAME", "name", TABLE_TEXT},
                                              {0}};

static const struct args_option rule_options[] = {
    ARGS_TEXT("host", "ADDRESS",
              "only from this IP address, or from a network such as\n"
              "10.1.0.0/16; may be repeated"),
    ARGS_FLAG("literal", "treat a trailing star as part of the name"),
    {0}};

/* ---- add, remove ---- */

/* Each operation of the sentence from each --host, once. */
static struct acls rules_of(struct cli *cli)
{
    struct sentence *s = cli->state;
    struct acls acls = {0};
    struct map seen = {0};
    const char **hosts = cli_has(cli, "host") ? cli_texts(cli, "host") : NULL;
    const char *any[] = {METADATA_ACL_WILDCARD, NULL};
    for (const char **host = hosts != NULL ? hosts : any; *host != NULL; host++) {
        s->acl.host = slice_str(*host);
        bool is_new = map_put(&seen, s->acl.host, s) == NULL;
        for (int i = 0; i < s->operation_count && is_new; i++) {
            s->acl.operation = s->operations[i];
            acls_add(cli, &acls, &s->acl);
        }
    }
    map_fini(&seen);
    return acls;
}

static void add(struct cli *cli)
{
    struct acls acls = rules_of(cli);
    for (int32_t i = 0; i < acls.count; i++) {
        put_row(cli, &acls.items[i]);
    }
    ask_need(cli, NULL, acls_create(cli, &acls));
}

const struct cli_verb cli_acl_add = {
    .name = "acl add",
    .words = "allow|deny PRINCIPAL OPERATION RESOURCE [NAME]",
    .about = "Adds ACLs; a deny overrides any allow",
    .more = ABOUT_WORDS,
    .examples = "craft acl add allow User:alice read,write topic clicks {B}\n"
                "craft acl add allow User:team read group 'team-*' --host 10.1.0.0/16 {B}",
    .options = rule_options,
    .columns = columns,
    .check = check_rule,
    .ask = add,
};

static void remove_rules(struct cli *cli)
{
    struct acls acls = rules_of(cli);
    struct metadata_acl_filter *filters =
        ARENA_ARRAY(&cli->arena, (size_t)acls.count, struct metadata_acl_filter);
    struct acls removed = {0};
    for (int32_t i = 0; i < acls.count; i++) {
        filters[i] = acls_one(&acls.items[i]);
    }
    int lost = client_lost_changes(cli);
    ask_need(cli, NULL, acls_delete(cli, filters, acls.count, &removed));
    if (removed.count < acls.count && client_lost_changes(cli) > lost) {
        ask_fail(cli, NULL, client_outcome(cli, lost, ERR_NOT_FOUND));
    }
    for (int32_t i = 0; i < removed.count; i++) {
        put_row(cli, &removed.items[i]);
    }
    if (removed.count < acls.count) {
        cli_print_rows(cli);
        cli_complain(cli, "ACL not found; `craft acl list` shows the existing ones");
    }
}

const struct cli_verb cli_acl_remove = {
    .name = "acl remove",
    .words = "allow|deny PRINCIPAL OPERATION RESOURCE [NAME]",
    .uses = CLI_DESTROYS,
    .about = "Removes the ACLs that `craft acl add` creates from the same arguments",
    .more = ABOUT_WORDS,
    .examples = "craft acl remove allow User:alice write topic clicks {B}",
    .options = rule_options,
    .columns = columns,
    .check = check_rule,
    .ask = remove_rules,
};

/* ---- list ---- */

static void check_list(struct cli *cli)
{
    struct metadata_acl_filter *filter = cli->state =
        ARENA_NEW(&cli->arena, struct metadata_acl_filter);
    *filter = acls_all();
    int i = 0;
    if (i < cli->args.word_count && strchr(cli->args.words[i], ':') != NULL) {
        filter->principal = slice_str(cli->args.words[i++]);
    }
    if (i < cli->args.word_count) {
        filter->resource_type = metadata_acl_resource_parse(slice_str(cli->args.words[i]));
        cli_require(cli, filter->resource_type >= METADATA_RESOURCE_TOPIC,
                    "unknown resource type \"%s\"", cli->args.words[i]);
        i++;
    }
    if (i < cli->args.word_count) {
        filter->pattern_type = METADATA_PATTERN_MATCH;
        filter->resource_name = slice_str(cli->args.words[i++]);
    }
    cli_require(cli, i == cli->args.word_count, "there is one word too many");
}

static void list(struct cli *cli)
{
    struct acls acls;
    ask_need(cli, NULL, acls_list(cli, cli->state, &acls));
    for (int32_t i = 0; i < acls.count; i++) {
        put_row(cli, &acls.items[i]);
    }
}

const struct cli_verb cli_acl_list = {
    .name = "acl list",
    .words = "[PRINCIPAL] [RESOURCE] [NAME]",
    .about = "Lists ACLs, optionally for one principal or resource",
    .examples =
        "craft acl list {B}\ncraft acl list User:alice {B}\ncraft acl list topic clicks {B}",
    .columns = columns,
    .check = check_list,
    .ask = list,
};

/* ---- check ---- */

enum { CHECK_WORDS_MAX = 12 };

/* Words may come in one argument, and as people ask: "may User:x read topic y, and why". */
static void check_question(struct cli *cli)
{
    static const char *const idle[] = {"may", "and", "why", "why?"};
    const char *words[CHECK_WORDS_MAX];
    int count = 0;
    struct sentence *s = cli->state = ARENA_NEW(&cli->arena, struct sentence);
    for (int i = 0; i < cli->args.word_count; i++) {
        struct slice rest = slice_str(cli->args.words[i]);
        struct slice word;
        while (text_item(&rest, ' ', &word)) {
            word = text_strip(word, " ");
            bool is_last =
                word.len > 1 && (word.data[word.len - 1] == ',' || word.data[word.len - 1] == '?');
            word.len -= is_last;
            bool is_idle = word.len == 0;
            for (size_t k = 0; k < ARRAY_LEN(idle); k++) {
                is_idle = is_idle || (count != 3 && slice_eq_str(word, idle[k]));
            }
            cli_require(cli, count < CHECK_WORDS_MAX, "this is too much for one question");
            if (!is_idle) {
                words[count++] = arena_str(&cli->arena, word);
            }
        }
    }
    read_sentence(cli, words, count, s);
    cli_require(cli, s->operation_count == 1, "ask for one operation at a time");
    cli_require(cli, s->acl.pattern_type == METADATA_PATTERN_LITERAL,
                "ask for one name; --literal if it ends with a star");
    const char *host = cli_text(cli, "host");
    s->acl.host = slice_str(host == NULL ? "127.0.0.1" : host);
    cli_require(cli, metadata_ip_parse(s->acl.host).known, "invalid address \"%s\"", host);
}

/* The image that these ACLs make: brokers ask the same code. */
static struct metadata_image *image_of(const struct acls *acls)
{
    struct metadata_image *empty = metadata_image_new(slice_str(""));
    struct metadata_delta *delta = metadata_delta_begin(empty);
    struct metadata_record nothing = {.type = METADATA_RECORD_NO_OP};
    enum err e = metadata_delta_replay(delta, 0, &nothing);
    for (int32_t i = 0; e == ERR_NONE && i < acls->count; i++) {
        struct metadata_record r = {.type = METADATA_RECORD_ACCESS_CONTROL_ENTRY};
        r.access_control_entry =
            (struct metadata_access_control_entry){{1, (uint64_t)i}, acls->items[i]};
        e = metadata_delta_replay(delta, 0, &r);
    }
    ASSERT(e == ERR_NONE); /* a server lists each of them once */
    struct metadata_image *image = metadata_delta_finish(delta);
    metadata_image_unref(empty);
    return image;
}

/* The rules of the broker that answers: its super users, and what is if there is no ACL. */
static struct acl_authorizer *ask_rules(struct cli *cli)
{
    const struct wire_describe_cluster_response *nodes;
    const struct wire_describe_configs_response *answer;
    struct slice super_users = SLICE_NULL;
    bool allows_everyone = false;
    ask_need(cli, NULL, ask_nodes(cli, CLIENT_ANY, ASK_BROKERS, &nodes));
    ask_learn(cli, nodes);
    if (nodes->brokers_count == 0) {
        cli_fail(cli, "no broker is there");
    }
    const char *id;
    enum err e;
    int32_t next = 0;
    do {
        id = arena_printf(&cli->arena, "%" PRId32, nodes->brokers[next++].broker_id);
        struct configs_resource broker = {METADATA_CONFIG_BROKER, slice_str(id)};
        struct configs_question question = {.resources = &broker, .count = 1};
        e = configs_describe(cli, id, &question, &answer);
    } while (e != ERR_NONE && next < nodes->brokers_count && client_name_silent(cli, "settings"));
    ask_need(cli, id, e);
    for (int32_t i = 0; i < answer->results->configs_count; i++) {
        const struct wire_describe_configs_response_results_configs *c =
            &answer->results->configs[i];
        if (slice_eq_str(c->name, "super.users")) {
            super_users = c->value;
        } else if (slice_eq_str(c->name, "allow.everyone.if.no.acl.found")) {
            allows_everyone = slice_eq_str(c->value, "true");
        }
    }
    return acl_authorizer_of(super_users, allows_everyone);
}

/* The user's groups that have some of these ACLs; NULL: no ACL is for a group. */
static struct acl_groups *query_groups(struct cli *cli, struct metadata_acl_filter filter,
                                       const struct acls *all, struct slice user)
{
    bool has_groups = false;
    for (int32_t i = 0; i < all->count; i++) {
        has_groups |= !slice_is_null(text_behind(all->items[i].principal, ACL_GROUP_PREFIX));
    }
    if (!has_groups) {
        return NULL;
    }
    struct acls acls;
    filter.principal =
        slice_str(arena_printf(&cli->arena, ACL_GROUPS_OF_PREFIX "%.*s", SLICE_ARG(user)));
    ask_need(cli, NULL, acls_list(cli, &filter, &acls));
    struct acl_groups *groups = acl_groups_new();
    for (int32_t i = 0; i < acls.count; i++) {
        acl_groups_add(groups, acls.items[i].principal, user);
    }
    return groups;
}

static const char *why(struct cli *cli, const struct acl_answer *answer)
{
    const struct metadata_acl *acl = answer->acl == NULL ? NULL : &answer->acl->acl;
    switch (answer->reason) {
    case ACL_SUPER_USER:
        return "super.users has it";
    case ACL_EVERYONE:
        return "no ACL is about this, and allow.everyone.if.no.acl.found is true";
    case ACL_NONE_FOUND:
        return "no ACL is about this";
    case ACL_NONE_ALLOWS:
        return "there are ACLs about this, but none allows it";
    case ACL_NOT_LOADED:
        return "the metadata is not loaded yet";
    case ACL_DENIED:
    case ACL_ALLOWED:
        break;
    }
    return arena_printf(&cli->arena, "%s %.*s from %.*s %s %s %.*s%s",
                        lower(&cli->arena, metadata_acl_permission_name(acl->permission)),
                        SLICE_ARG(acl->principal), SLICE_ARG(acl->host),
                        lower(&cli->arena, metadata_acl_operation_name(acl->operation)),
                        lower(&cli->arena, metadata_acl_resource_name(acl->resource_type)),
                        SLICE_ARG(acl->resource_name),
                        acl->pattern_type == METADATA_PATTERN_PREFIXED ? "*" : "");
}

static void check(struct cli *cli)
{
    const struct sentence *s = cli->state;
    struct metadata_acl_filter filter = acls_all();
    struct acls acls;
    filter.resource_type = s->acl.resource_type;
    ask_need(cli, NULL, acls_list(cli, &filter, &acls));
    struct acl_authorizer *rules = ask_rules(cli);
    acl_authorizer_take_groups(rules, query_groups(cli, filter, &acls, s->acl.principal));
    struct metadata_image *image = image_of(&acls);
    struct acl_client client = {s->acl.principal, s->acl.host};
    struct acl_question question = {s->acl.operation, s->acl.resource_type, s->acl.resource_name};
    struct acl_answer answer = acl_decide(rules, image, &client, &question);
    TABLE_ROW(&cli->out, answer.allowed ? "yes" : "no", why(cli, &answer));
    metadata_image_unref(image);
    acl_authorizer_free(rules);
    cli->has_failed = !answer.allowed;
}

static const struct args_option check_options[] = {
    ARGS_TEXT("host", "ADDRESS", "the client's address; default: 127.0.0.1"),
    ARGS_FLAG("literal", "treat a trailing star as part of the name"),
    {0}};

static const struct table_column check_columns[] = {
    {"MAY", "may", TABLE_TEXT}, {"WHY", "why", TABLE_TEXT}, {0}};

const struct cli_verb cli_acl_check = {
    .name = "acl check",
    .words = "PRINCIPAL OPERATION RESOURCE [NAME]",
    .words_min = 1,
    .words_max = CHECK_WORDS_MAX,
    .uses = CLI_HAS_ONE_ROW,
    .about = "Checks a permission and shows the deciding ACL; exit code 1 if denied",
    .more = "It uses the cluster's ACLs, and the super.users and groups of one broker.",
    .examples = "craft acl check User:alice read topic clicks {B}\n"
                "craft acl check 'may User:alice read topic clicks, and why?' {B}",
    .options = check_options,
    .columns = check_columns,
    .check = check_question,
    .ask = check,
};
