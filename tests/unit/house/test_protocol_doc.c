/* docs/reference/protocol.md is what the schemas and the dispatch tables say: every API with the
 * versions that brokers and controllers serve. With the word `write` it prints the page. */
#include <stdio.h>

#include "base/mem.h"
#include "broker/dispatch.h"
#include "controller/api/api.h"
#include "daemon/front/front.h"
#include "security/acl/needs.h"
#include "tests/unit/unit.h"
#include "proto/kafka/table.h"

enum { NEVER_FLEXIBLE = 127 };

/* ---- the page ---- */

static const char intro[] =
    "# The Kafka protocol\n"
    "\n"
    "*encoded* lists the versions that `proto/kafka/` can encode and "
    "decode, up to those of Apache Kafka 4.4. *broker* and\n"
    "*controller* list the versions that each serves and advertises in "
    "ApiVersions, including some that Kafka 4 has dropped.\n"
    "\n"
    "A client that sends an API that is not advertised is disconnected, "
    "with a line in the node's log. So is one that sends an unsupported version, but\n"
    "ApiVersions and most APIs of a controller respond with "
    "UNSUPPORTED_VERSION. GetTelemetrySubscriptions and PushTelemetry "
    "(KIP-714) are advertised only with\n"
    "a `craft.client.telemetry.…` setting. With `craft.migration.rolling` "
    "a broker also has the keys 4 to 7, 56 and 67, and WriteTxnMarkers 0.\n"
    "\n"
    "Keys from 10000 on are craft's own APIs, which Kafka clients ignore. "
    "`craft broker list` uses DescribeBrokers,\n"
    "`craft migrate` uses Migrate, and brokers use CommitRemote.\n"
    "Mirrors use the keys 25400 to 25404, "
    "and a partition's tagged field 100 in a response to "
    "OffsetForLeaderEpoch.\n"
    "\n"
    "`tests/unit/house/test_protocol_doc.c` generates this page from the "
    "schemas and dispatch tables, and checks it.\n"
    "\n"
    "| key | API | encoded | flexible from | broker | controller |\n"
    "|---:|---|---|---|---|---|\n";

static const struct net_api *find(const struct net_api *apis, int count, int16_t key)
{
    for (int i = 0; i < count; i++) {
        if (apis[i].key == key) {
            return &apis[i];
        }
    }
    return NULL;
}

static void put_range(struct buf *out, int16_t first, int16_t last)
{
    if (first == last) {
        buf_printf(out, " %d |", first);
    } else {
        buf_printf(out, " %d–%d |", first, last);
    }
}

static void put_served(struct buf *out, const struct net_api *api)
{
    if (api == NULL) {
        buf_put_str(out, " |");
    } else {
        put_range(out, api->min_version, daemon_api_max_version(api));
    }
}

static void put_flexible(struct buf *out, int16_t flexible)
{
    if (flexible == NEVER_FLEXIBLE) {
        buf_put_str(out, " never |");
    } else {
        buf_printf(out, " %d |", flexible);
    }
}

static void put_apis(struct buf *out)
{
    struct net_api controller[WIRE_API_SLOTS];
    int count = controller_api_fill(controller);
    for (int slot = 0; slot < WIRE_API_SLOTS; slot++) {
        const struct wire_api_info *api = wire_api_at(slot);
        int16_t key = api->key;
        buf_printf(out, "| %d | %s |", key, api->name);
        put_range(out, api->version_min, api->version_max);
        put_flexible(out, api->flexible);
        put_served(out, find(broker_apis, broker_apis_count, key));
        put_served(out, find(controller, count, key));
        buf_put_str(out, "\n");
    }
}

static void put_structures(struct buf *out)
{
    buf_put_str(out, "\nStructures in records, headers and opaque fields:\n\n"
                     "| structure | versions | flexible from |\n|---|---|---|\n");
    for (size_t i = 0; i < wire_messages_count; i++) {
        const struct wire_message *m = wire_messages[i];
        if (m->api_key < 0) {
            buf_printf(out, "| %s |", wire_name(m));
            put_range(out, wire_version_min(m), wire_version_max(m));
            put_flexible(out, m->flexible);
            buf_put_str(out, "\n");
        }
    }
}

static const char needs[] = "\n"
                            "## Authorization\n"
                            "\n"
                            "With an authorizer (`authorizer.class.name`), brokers and controllers "
                            "check each request against this table, which is generated\n"
                            "from `lib/security/acl/needs.c`. All rows of an API must hold. Topics "
                            "are authorized before their existence is checked. The\n"
                            "controller authorizes a forwarded request as the original client.\n"
                            "\n";

static void put_page(struct buf *out)
{
    buf_put_str(out, intro);
    put_apis(out);
    put_structures(out);
    buf_put_str(out, needs);
    acl_needs_print(out);
}

START_TEST(page_matches_the_tables)
{
    struct buf page = {0};
    struct buf file = {0};
    put_page(&page);
    unit_read_file("docs/reference/protocol.md", &file);
    ck_assert_msg(slice_eq(buf_slice(&page), buf_slice(&file)),
                  "docs/reference/protocol.md is out of date: run `make docs`");
    buf_fini(&page);
    buf_fini(&file);
}
END_TEST

/* Nothing is served that ACLs say nothing of. */
START_TEST(every_api_needs_something)
{
    struct net_api controller[WIRE_API_SLOTS];
    int count = controller_api_fill(controller);
    size_t rows;
    for (int i = 0; i < count; i++) {
        acl_needs_of(controller[i].key, &rows);
        ck_assert_msg(rows > 0, "%s", wire_api(controller[i].key)->name);
    }
    for (int i = 0; i < broker_apis_count; i++) {
        acl_needs_of(broker_apis[i].key, &rows);
        ck_assert_msg(rows > 0, "%s", wire_api(broker_apis[i].key)->name);
    }
}
END_TEST

int main(int argc, char **argv)
{
    if (argc > 1 && strcmp(argv[1], "write") == 0) {
        struct buf page = {0};
        put_page(&page);
        fwrite(page.data, 1, page.len, stdout);
        buf_fini(&page);
        return EXIT_SUCCESS;
    }
    TCase *tc = tcase_create("protocol_doc");
    tcase_add_test(tc, page_matches_the_tables);
    tcase_add_test(tc, every_api_needs_something);
    return unit_run(suite_create("protocol_doc"), tc);
}
