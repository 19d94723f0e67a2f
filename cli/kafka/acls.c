/* kafka-acls. */
#include <ctype.h>
#include <stdio.h>

#include "base/text.h"
#include "cli/client/admin/acls.h"
#include "cli/kafka/tool.h"

/* ---- as Java prints them ---- */

static const char *entry_text(struct arena *arena, const struct metadata_acl *acl)
{
    return arena_printf(arena, "(principal=%.*s, host=%.*s, operation=%s, permissionType=%s)",
                        SLICE_ARG(acl->principal), SLICE_ARG(acl->host),
                        metadata_acl_operation_name(acl->operation),
                        metadata_acl_permission_name(acl->permission));
}

/* `what` is ResourcePattern or ResourcePatternFilter. */
static const char *pattern_text(struct arena *arena, const char *what,
                                const struct metadata_acl *acl)
{
    return arena_printf(arena, "%s(resourceType=%s, name=%.*s, patternType=%s)", what,
                        metadata_acl_resource_name(acl->resource_type),
                        SLICE_ARG(acl->resource_name),
                        metadata_acl_pattern_name(acl->pattern_type));
}

static void print_entries(struct cli *cli, const struct metadata_acl *acls, int32_t count)
{
    for (int32_t i = 0; i < count; i++) {
        printf("%s\t%s", i == 0 ? "" : "\n", entry_text(&cli->arena, &acls[i]));
    }
    puts("");
}

/* ---- what was asked for ---- */

/* A resource and the entries that it is to have; without any: all that it has. */
struct target {
    struct metadata_acl resource;
    struct acls entries;
};

struct targets {
    struct target items[1000];
    int32_t count;
};

/* Every value of an option, trimmed, in the order in which it was given. */
struct values {
    struct slice items[1000];
    int32_t count;
};

static void read_values(struct cli *cli, const char *option, struct values *out)
{
    out->count = 0;
    for (const char **at = cli_texts(cli, option); *at != NULL; at++) {
        if (out->count == (int32_t)ARRAY_LEN(out->items)) {
            cli_fail(cli, "These are too many values of --%s.", option);
        }
        out->items[out->count++] = text_strip(slice_str(*at), " ");
    }
}

static int8_t pattern_type(struct cli *cli)
{
    const char *text = cli_text(cli, "resource-pattern-type");
    return text == NULL ? METADATA_PATTERN_LITERAL : metadata_acl_pattern_parse(slice_str(text));
}

static struct target *find_target(struct cli *cli, struct targets *targets,
                                  const struct metadata_acl *resource)
{
    for (int32_t i = 0; i < targets->count; i++) {
        const struct metadata_acl *known = &targets->items[i].resource;
        if (known->resource_type == resource->resource_type &&
            slice_eq(known->resource_name, resource->resource_name)) {
            return &targets->items[i];
        }
    }
    if (targets->count == (int32_t)ARRAY_LEN(targets->items)) {
        cli_fail(cli, "These are too many resources.");
    }
    targets->items[targets->count] = (struct target){.resource = *resource};
    return &targets->items[targets->count++];
}

static const struct {
    const char *option;
    int8_t type;
} resource_options[] = {
    {"topic", METADATA_RESOURCE_TOPIC},
    {"group", METADATA_RESOURCE_GROUP},
    {"transactional-id", METADATA_RESOURCE_TRANSACTIONAL_ID},
    {"delegation-token", METADATA_RESOURCE_DELEGATION_TOKEN},
    {"user-principal", METADATA_RESOURCE_USER},
};

/* The resources of one type (0: of all) that the command line names. */
static void read_resources(struct cli *cli, int8_t type, struct targets *out)
{
    struct values *names = ARENA_NEW(&cli->arena, struct values);
    int8_t pattern = pattern_type(cli);
    for (size_t i = 0; i < ARRAY_LEN(resource_options); i++) {
        if (type != 0 && type != resource_options[i].type) {
            continue;
        }
        read_values(cli, resource_options[i].option, names);
        for (int32_t k = 0; k < names->count; k++) {
            (void)find_target(cli, out,
                              &(struct metadata_acl){.resource_type = resource_options[i].type,
                                                     .pattern_type = pattern,
                                                     .resource_name = names->items[k]});
        }
    }
    if ((type == 0 || type == METADATA_RESOURCE_CLUSTER) &&
        (cli_has(cli, "idempotent") ||
         (cli_has(cli, "cluster") && pattern == METADATA_PATTERN_LITERAL))) {
        (void)find_target(
            cli, out,
            &(struct metadata_acl){.resource_type = METADATA_RESOURCE_CLUSTER,
                                   .pattern_type = METADATA_PATTERN_LITERAL,
                                   .resource_name = slice_str(METADATA_CLUSTER_NAME)});
    }
}

/* ---- entries ---- */

/* Which operations a resource has; ALL, too. */
static bool has_operation(int8_t type, int8_t operation)
{
    static const char *const operations[] = {
        [METADATA_RESOURCE_TOPIC] =
            "READ,WRITE,CREATE,DESCRIBE,DELETE,ALTER,DESCRIBE_CONFIGS,ALTER_CONFIGS",
        [METADATA_RESOURCE_GROUP] = "READ,DESCRIBE,DELETE,DESCRIBE_CONFIGS,ALTER_CONFIGS",
        [METADATA_RESOURCE_CLUSTER] = "CREATE,CLUSTER_ACTION,DESCRIBE_CONFIGS,ALTER_CONFIGS,"
                                      "IDEMPOTENT_WRITE,ALTER,DESCRIBE",
        [METADATA_RESOURCE_TRANSACTIONAL_ID] = "DESCRIBE,WRITE,TWO_PHASE_COMMIT",
        [METADATA_RESOURCE_DELEGATION_TOKEN] = "DESCRIBE",
        [METADATA_RESOURCE_USER] = "CREATE_TOKENS,DESCRIBE_TOKENS",
    };
    return operation == METADATA_OPERATION_ALL ||
           tool_lists(operations[type], slice_str(metadata_acl_operation_name(operation)));
}

static void check_operation(struct cli *cli, int8_t type, int8_t operation)
{
    if (!has_operation(type, operation)) {
        cli_fail(cli, "ResourceType %s does not support the operation %s",
                 metadata_acl_resource_name(type), metadata_acl_operation_name(operation));
    }
}

/* Who, and from where: each principal from each host. */
static void add_entries(struct cli *cli, struct target *target, int8_t permission, int8_t operation)
{
    bool allows = permission == METADATA_PERMISSION_ALLOW;
    struct values *principals = ARENA_NEW(&cli->arena, struct values);
    struct values *hosts = ARENA_NEW(&cli->arena, struct values);
    read_values(cli, allows ? "allow-principal" : "deny-principal", principals);
    read_values(cli, allows ? "allow-host" : "deny-host", hosts);
    if (hosts->count == 0) {
        hosts->items[hosts->count++] = slice_str(METADATA_ACL_WILDCARD);
    }
    for (int32_t p = 0; p < principals->count; p++) {
        if (memchr(principals->items[p].data, ':', principals->items[p].len) == NULL) {
            cli_fail(cli, "expected a string in format principalType:principalName but got %.*s",
                     SLICE_ARG(principals->items[p]));
        }
        check_operation(cli, target->resource.resource_type, operation);
        for (int32_t h = 0; h < hosts->count; h++) {
            struct metadata_acl acl = target->resource;
            acl.operation = operation;
            acl.permission = permission;
            acl.principal = principals->items[p];
            acl.host = hosts->items[h];
            bool known = false;
            for (int32_t i = 0; i < target->entries.count; i++) {
                known = known || metadata_acl_equal(&target->entries.items[i], &acl);
            }
            if (!known) {
                acls_add(cli, &target->entries, &acl);
            }
        }
    }
}

/* What a role needs of its topics, groups and so on. */
static const struct {
    const char *role;
    int8_t type;
    int8_t operations[3];
} roles[] = {
    {"producer",
     METADATA_RESOURCE_TOPIC,
     {METADATA_OPERATION_WRITE, METADATA_OPERATION_DESCRIBE, METADATA_OPERATION_CREATE}},
    {"producer",
     METADATA_RESOURCE_TRANSACTIONAL_ID,
     {METADATA_OPERATION_WRITE, METADATA_OPERATION_DESCRIBE}},
    {"producer", METADATA_RESOURCE_CLUSTER, {METADATA_OPERATION_IDEMPOTENT_WRITE}},
    {"consumer", METADATA_RESOURCE_TOPIC, {METADATA_OPERATION_READ, METADATA_OPERATION_DESCRIBE}},
    {"consumer", METADATA_RESOURCE_GROUP, {METADATA_OPERATION_READ}},
};

static void read_roles(struct cli *cli, struct targets *out)
{
    for (size_t i = 0; i < ARRAY_LEN(roles); i++) {
        bool of_cluster = roles[i].type == METADATA_RESOURCE_CLUSTER;
        if (!cli_has(cli, roles[i].role) || (of_cluster && !cli_has(cli, "idempotent"))) {
            continue;
        }
        struct targets *of_type = ARENA_NEW(&cli->arena, struct targets);
        read_resources(cli, roles[i].type, of_type);
        for (int32_t t = 0; t < of_type->count; t++) {
            struct target *target = find_target(cli, out, &of_type->items[t].resource);
            for (size_t k = 0; k < 3 && roles[i].operations[k] != 0; k++) {
                add_entries(cli, target, METADATA_PERMISSION_ALLOW, roles[i].operations[k]);
            }
        }
    }
}

static void read_plain(struct cli *cli, struct targets *out)
{
    struct values *names = ARENA_NEW(&cli->arena, struct values);
    read_resources(cli, 0, out);
    read_values(cli, "operation", names);
    if (names->count == 0) {
        names->items[names->count++] = slice_str("All");
    }
    for (int32_t t = 0; t < out->count; t++) {
        for (int32_t i = 0; i < names->count; i++) {
            int8_t operation = metadata_acl_operation_parse(names->items[i]);
            if (operation < METADATA_OPERATION_ALL) {
                cli_fail(cli, "Unknown operation: %.*s", SLICE_ARG(names->items[i]));
            }
            add_entries(cli, &out->items[t], METADATA_PERMISSION_ALLOW, operation);
            add_entries(cli, &out->items[t], METADATA_PERMISSION_DENY, operation);
        }
    }
}

static struct targets *read_targets(struct cli *cli)
{
    struct targets *out = ARENA_NEW(&cli->arena, struct targets);
    if (tool_count(cli, "producer,consumer") > 0) {
        read_roles(cli, out);
    } else {
        read_plain(cli, out);
    }
    if (out->count == 0) {
        cli_fail(cli, "You must provide at least one resource: --topic <topic> or --cluster or "
                      "--group <group> or --delegation-token <Delegation Token ID>");
    }
    return out;
}

/* ---- add ---- */

static void add_target(struct cli *cli, const struct target *target)
{
    struct acls there;
    struct acls missing = {0};
    struct metadata_acl_filter filter = acls_all();
    filter.resource_type = target->resource.resource_type;
    filter.pattern_type = target->resource.pattern_type;
    filter.resource_name = target->resource.resource_name;
    ask_need(cli, NULL, acls_list(cli, &filter, &there));
    const char *pattern = pattern_text(&cli->arena, "ResourcePattern", &target->resource);
    for (int32_t i = 0; i < target->entries.count; i++) {
        const struct metadata_acl *acl = &target->entries.items[i];
        bool known = false;
        for (int32_t k = 0; k < there.count; k++) {
            known = known || metadata_acl_equal(&there.items[k], acl);
        }
        if (known) {
            printf("Acl (pattern=%s, entry=%s) already exists.\n", pattern,
                   entry_text(&cli->arena, acl));
        } else {
            acls_add(cli, &missing, acl);
        }
    }
    if (missing.count > 0) {
        printf("Adding ACLs for resource `%s`: \n ", pattern);
        print_entries(cli, missing.items, missing.count);
        puts("");
        ask_need(cli, NULL, acls_create(cli, &missing));
    }
}

static void add(struct cli *cli)
{
    const struct targets *targets = cli->state;
    for (int32_t i = 0; i < targets->count; i++) {
        add_target(cli, &targets->items[i]);
    }
}

/* ---- remove ---- */

static bool is_confirmed(struct cli *cli, const struct target *target)
{
    char line[16] = "";
    if (cli_has(cli, "force")) {
        return true;
    }
    const char *filter = pattern_text(&cli->arena, "ResourcePatternFilter", &target->resource);
    if (target->entries.count == 0) {
        printf("Are you sure you want to delete all ACLs for resource filter `%s`? (y/n)\n",
               filter);
    } else {
        printf("Are you sure you want to remove ACLs: \n ");
        print_entries(cli, target->entries.items, target->entries.count);
        printf(" from resource filter `%s`? (y/n)\n", filter);
    }
    (void)fflush(stdout);
    return fgets(line, sizeof line, stdin) != NULL && tolower(line[0]) == 'y' &&
           (line[1] == '\n' || line[1] == '\0');
}

static void remove_acls(struct cli *cli)
{
    const struct targets *targets = cli->state;
    for (int32_t t = 0; t < targets->count; t++) {
        const struct target *target = &targets->items[t];
        int32_t count = (int32_t)max_i64(target->entries.count, 1);
        struct metadata_acl_filter *filters =
            ARENA_ARRAY(&cli->arena, (size_t)count, struct metadata_acl_filter);
        filters[0] = acls_all();
        filters[0].resource_type = target->resource.resource_type;
        filters[0].pattern_type = target->resource.pattern_type;
        filters[0].resource_name = target->resource.resource_name;
        for (int32_t i = 0; i < target->entries.count; i++) {
            filters[i] = acls_one(&target->entries.items[i]);
        }
        if (is_confirmed(cli, target)) {
            ask_need(cli, NULL, acls_delete(cli, filters, count, NULL));
        }
    }
}

/* ---- list ---- */

/* By resource; `principal` null: of everybody. */
static void print_current(struct cli *cli, const struct acls *acls, struct slice principal)
{
    for (int32_t i = 0; i < acls->count;) {
        const struct metadata_acl *first = &acls->items[i];
        struct acls own = {0};
        for (; i < acls->count && metadata_acl_same_resource(&acls->items[i], first); i++) {
            if (slice_is_null(principal) || slice_eq(principal, acls->items[i].principal)) {
                acls_add(cli, &own, &acls->items[i]);
            }
        }
        if (own.count > 0) {
            printf("Current ACLs for resource `%s`:\n",
                   pattern_text(&cli->arena, "ResourcePattern", first));
            print_entries(cli, own.items, own.count);
            puts("");
        }
    }
}

static void list(struct cli *cli)
{
    struct targets *named = ARENA_NEW(&cli->arena, struct targets);
    struct values *principals = ARENA_NEW(&cli->arena, struct values);
    struct acls all = {0};
    read_resources(cli, 0, named);
    read_values(cli, "principal", principals);
    for (int32_t i = 0; i < named->count || i == 0; i++) {
        struct metadata_acl_filter filter = acls_all();
        struct acls some;
        if (i < named->count) {
            filter.resource_type = named->items[i].resource.resource_type;
            filter.pattern_type = named->items[i].resource.pattern_type;
            filter.resource_name = named->items[i].resource.resource_name;
        }
        ask_need(cli, NULL, acls_list(cli, &filter, &some));
        for (int32_t k = 0; k < some.count; k++) {
            acls_add(cli, &all, &some.items[k]);
        }
    }
    for (int32_t i = 0; i < principals->count; i++) {
        printf("ACLs for principal `%.*s`\n", SLICE_ARG(principals->items[i]));
        print_current(cli, &all, principals->items[i]);
    }
    if (principals->count == 0) {
        print_current(cli, &all, SLICE_NULL);
    }
}

/* ---- the command line ---- */

static void check_roles(struct cli *cli)
{
    tool_allow(cli, "producer", "operation,deny-principal,deny-host");
    tool_allow(cli, "consumer", "operation,deny-principal,deny-host");
    if (cli_has(cli, "producer") && !cli_has(cli, "topic")) {
        cli_fail(cli, "With --producer you must specify a --topic");
    }
    if (cli_has(cli, "idempotent") && !cli_has(cli, "producer")) {
        cli_fail(cli, "The --idempotent option is only available if --producer is set");
    }
    bool is_consumer_only = cli_has(cli, "consumer") && !cli_has(cli, "producer");
    if (cli_has(cli, "consumer") &&
        (!cli_has(cli, "topic") || !cli_has(cli, "group") ||
         (is_consumer_only && tool_count(cli, "cluster,transactional-id") > 0))) {
        cli_fail(cli,
                 "With --consumer you must specify a --topic and a --group and no --cluster or "
                 "--transactional-id option should be specified.");
    }
}

static void check(struct cli *cli)
{
    int servers = tool_count(cli, "bootstrap-server,bootstrap-controller");
    if (servers != 1) {
        cli_fail(cli, "%s of --bootstrap-server or --bootstrap-controller must be specified",
                 servers == 0 ? "One" : "Only one");
    }
    if (tool_count(cli, "add,remove,list") != 1) {
        cli_fail(cli, "Command must include exactly one action: --list, --add, --remove. ");
    }
    tool_allow(cli, "list",
               "producer,consumer,allow-host,allow-principal,deny-host,deny-principal");
    check_roles(cli);
    if (cli_has(cli, "principal") && !cli_has(cli, "list")) {
        cli_fail(cli, "The --principal option is only available if --list is set");
    }
    int8_t pattern = pattern_type(cli);
    if (pattern == METADATA_PATTERN_UNKNOWN) {
        cli_fail(cli, "Unknown resource-pattern-type: %s", cli_text(cli, "resource-pattern-type"));
    }
    if (cli_has(cli, "list")) {
        return;
    }
    struct targets *targets = cli->state = read_targets(cli);
    if (cli_has(cli, "add") && pattern < METADATA_PATTERN_LITERAL) {
        cli_fail(cli, "A '--resource-pattern-type' value of '%s' is not valid when adding acls.",
                 metadata_acl_pattern_name(pattern));
    }
    if (cli_has(cli, "add") && targets->items[0].entries.count == 0) {
        cli_fail(cli, "You must specify one of: --allow-principal, --deny-principal when trying to "
                      "add ACLs.");
    }
}

static void run(struct cli *cli)
{
    if (cli_has(cli, "add")) {
        add(cli);
    } else if (cli_has(cli, "remove")) {
        remove_acls(cli);
    } else {
        list(cli);
    }
}

static void complain(struct cli *cli, const char *about, enum err e, const char *text)
{
    (void)about;
    printf("Error while executing ACL command: %s\n",
           e == ERR_NONE ? text : tool_exception(cli, e, text));
}

static const struct args_option options[] = {
    ARGS_TEXT("bootstrap-server", "SERVERS", "host:port,… of brokers"),
    ARGS_TEXT("bootstrap-controller", "SERVERS", "host:port,… of controllers"),
    ARGS_TEXT("command-config", "FILE", "a client properties file"),
    ARGS_FLAG("add", "add ACLs"),
    ARGS_FLAG("remove", "remove ACLs"),
    ARGS_FLAG("list", "list the ACLs of the given resources, or all"),
    ARGS_TEXT("topic", "TOPIC", "a topic; *: all"),
    ARGS_FLAG("cluster", "the cluster"),
    ARGS_TEXT("group", "GROUP", "a group; *: all"),
    ARGS_TEXT("transactional-id", "ID", "a transactional id; *: all"),
    ARGS_TEXT("delegation-token", "ID", "a delegation token; *: all"),
    ARGS_TEXT("user-principal", "PRINCIPAL", "a user as a resource, for its tokens"),
    ARGS_TEXT("resource-pattern-type", "TYPE",
              "literal, prefixed; for --list and --remove also any, match; default: literal"),
    ARGS_TEXT("operation", "OPERATION", "the operation to allow or deny; default: All"),
    ARGS_TEXT("allow-principal", "PRINCIPAL",
              "the principal to allow, such as User:alice; User:* matches\n"
              "all"),
    ARGS_TEXT("deny-principal", "PRINCIPAL", "the principal to deny; overrides --allow-principal"),
    ARGS_TEXT("principal", "PRINCIPAL", "list only this principal's ACLs"),
    ARGS_TEXT("allow-host", "HOST", "the host for --allow-principal; default: *"),
    ARGS_TEXT("deny-host", "HOST", "the host for --deny-principal; default: *"),
    ARGS_FLAG("producer", "what a producer needs: WRITE, DESCRIBE and CREATE on the topic"),
    ARGS_FLAG("consumer",
              "what a consumer needs: READ and DESCRIBE on the topic, READ on the group"),
    ARGS_FLAG("idempotent", "with --producer: IDEMPOTENT_WRITE on the cluster"),
    ARGS_FLAG("force", "do not prompt before removing"),
    {0}};

const struct cli_verb kafka_acls = {
    .name = "kafka-acls",
    .uses = CLI_USES_CONTROLLERS,
    .about = "This tool helps to manage acls on kafka.",
    .options = options,
    .repeats = "topic,group,transactional-id,delegation-token,user-principal,operation,"
               "allow-principal,deny-principal,principal,allow-host,deny-host",
    .check = check,
    .ask = run,
    .complain = complain,
};
