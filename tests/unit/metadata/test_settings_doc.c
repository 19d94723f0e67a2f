/* docs/reference/settings.md says what the tables say. With an argument the program writes the page
 * to stdout, for `make docs`. */
#include <check.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/mem.h"
#include "metadata/settings/roles.h"
#include "metadata/settings/unsupported.h"
#include "tests/unit/unit.h"

/* A server setting is listed under the first subject that has a part of its name. */
static const struct subject {
    const char *title;
    const char *parts[12];
} SUBJECTS[] = {
    {"Security",
     {"ssl.", "sasl.", "acl.", "authorizer", "super.users", "delegation", "jaas", "scram",
      "security.", "config.providers"}},
    {"Metrics and the console", {"http", "console", "metric", "telemetry"}},
    {"Topic rules", {"craft.topic.rule."}},
    {"Tiered storage", {"remote.", "tiered", "local.retention"}},
    {"Migration", {"craft.migration", "zookeeper"}},
    {"Queues", {"share.", "deadletter"}},
    {"Consumer and streams groups", {"group.", "offsets.", "offset.metadata"}},
    {"Transactions and producers", {"transaction", "producer."}},
    {"Listeners, connections and quotas",
     {"listener", "connection", "socket.", "network", "queued.", "quota"}},
    {"The quorum and metadata", {"controller.", "metadata.", "features"}},
    {"Replication and balancing",
     {"replica", "leader", "unclean", "balancer", "demoted", "drained", "throttle"}},
    {"Logs and disks", {"log.", "disk", "journal", "compression", "message.", ".io."}},
    {"General", {""}},
};

static const struct subject *subject_of(const struct setting *row)
{
    for (const struct subject *subject = SUBJECTS;; subject++) {
        for (const char *const *part = subject->parts; *part != NULL; part++) {
            if (strstr(row->name, *part) != NULL) {
                return subject;
            }
        }
    }
}

static const char *type_name(const struct setting *row)
{
    static const char *const names[] = {
        [SETTINGS_BOOLEAN] = "boolean", [SETTINGS_STRING] = "text", [SETTINGS_INT] = "int",
        [SETTINGS_SHORT] = "short",     [SETTINGS_LONG] = "long",   [SETTINGS_DOUBLE] = "number",
        [SETTINGS_LIST] = "list",       [SETTINGS_CLASS] = "class", [SETTINGS_PASSWORD] = "secret",
    };
    return names[row->type];
}

static const char *mode_name(const struct setting *row)
{
    static const char *const names[] = {
        [SETTINGS_READ_ONLY] = "at start",
        [SETTINGS_PER_BROKER] = "per broker",
        [SETTINGS_CLUSTER_WIDE] = "cluster-wide",
        [SETTINGS_DYNAMIC] = "always",
    };
    /* These have Kafka's mode, but a dynamic value has no effect. */
    bool is_fixed =
        row->has_effect && settings_no_effect_reason(SETTINGS_SERVER, slice_str(row->name)) != NULL;
    return names[is_fixed ? SETTINGS_READ_ONLY : row->mode];
}

/* A cell must not contain a bar. */
static void put_cell(struct buf *out, const char *text)
{
    for (; *text != '\0'; text++) {
        buf_printf(out, *text == '|' ? "\\%c" : "%c", *text);
    }
}

static void put_code(struct buf *out, const char *text)
{
    if (text != NULL && text[0] != '\0') {
        buf_put_str(out, "`");
        put_cell(out, text);
        buf_put_str(out, "`");
    } else {
        buf_put_str(out, text == NULL ? "–" : "empty");
    }
}

/* `subject` is NULL for all settings of the scope. */
static void put_table(struct buf *out, enum settings_scope scope, const struct subject *subject)
{
    static const char *const roles[] = {[SETTINGS_BROKER] = "broker",
                                        [SETTINGS_CONTROLLER] = "controller",
                                        [SETTINGS_BOTH_ROLES] = "both"};
    bool has_role = scope == SETTINGS_SERVER;
    buf_printf(out,
               "| setting | type | default | allowed | change |%s meaning |\n"
               "|---|---|---|---|---|---|%s\n",
               has_role ? " role |" : "", has_role ? "---|" : "");
    size_t at = 0;
    for (const struct setting *row; (row = settings_next(scope, &at)) != NULL;) {
        bool is_set_by_node = row->internal && row->type == SETTINGS_PASSWORD;
        if (!row->has_effect || is_set_by_node || (subject != NULL && subject_of(row) != subject)) {
            continue;
        }
        buf_printf(out, "| `%s` | %s | ", row->name, type_name(row));
        put_code(out, row->default_text);
        buf_put_str(out, " | ");
        put_cell(out, row->range == NULL ? "" : row->range);
        buf_printf(out, " | %s | ", mode_name(row));
        if (has_role) {
            buf_printf(out, "%s | ", roles[settings_roles_of(row->name)]);
        }
        put_cell(out, row->doc);
        buf_put_str(out, " |\n");
    }
}

/* Rows that will act one day: a sentence says what they will do. */
static bool comes_later(const struct setting *row)
{
    return !row->has_effect && !row->internal && row->doc[0] != '\0';
}

static void put_later(struct buf *out)
{
    buf_put_str(out, "| setting | of | default | meaning |\n|---|---|---|---|\n");
    static const char *const scopes[] = {
        [SETTINGS_SERVER] = "server", [SETTINGS_TOPIC] = "topic", [SETTINGS_GROUP] = "group"};
    for (int scope = SETTINGS_SERVER; scope <= SETTINGS_GROUP; scope++) {
        size_t at = 0;
        for (const struct setting *row; (row = settings_next((enum settings_scope)scope, &at));) {
            if (!comes_later(row)) {
                continue;
            }
            buf_printf(out, "| `%s` | %s | ", row->name, scopes[scope]);
            put_code(out, row->default_text);
            buf_put_str(out, " | ");
            put_cell(out, row->doc);
            buf_put_str(out, " |\n");
        }
    }
}

static void put_unsupported(struct buf *out)
{
    buf_put_str(out, "| setting | accepted besides empty and the default | why it is refused "
                     "|\n|---|---|---|\n");
    size_t at = 0;
    for (const struct settings_unsupported *row; (row = settings_unsupported_next(&at)) != NULL;) {
        buf_printf(out, "| `%s` | ", row->name);
        for (const char *c = row->accepted; c != NULL && *c != '\0'; c++) {
            buf_printf(out, *c == ',' ? "%c " : "%c", *c);
        }
        buf_printf(out, " | %s. |\n", row->reason);
    }
}

static bool is_unsupported(const struct setting *row)
{
    size_t at = 0;
    for (const struct settings_unsupported *each;
         (each = settings_unsupported_next(&at)) != NULL;) {
        if (strcmp(each->name, row->name) == 0) {
            return true;
        }
    }
    return false;
}

static void put_ignored(struct buf *out)
{
    size_t at = 0;
    for (const struct setting *row; (row = settings_next(SETTINGS_SERVER, &at)) != NULL;) {
        if (!row->has_effect && !row->internal && !comes_later(row) && !is_unsupported(row)) {
            buf_printf(out, "`%s`\n", row->name);
        }
    }
}

static void put_page(struct buf *out)
{
    buf_put_str(out,
                "# Settings\n"
                "\n"
                "Names, types, defaults and ranges are Apache Kafka's; names that start with "
                "`craft.` are craft's own. A server reads a\n"
                "`.properties` file, and `--override name=value` takes precedence. Values may "
                "contain placeholders of config providers (`docs/operators/security.md`).\n"
                "\n"
                "An invalid value stops startup with the file, line and valid range. An "
                "unknown setting is ignored with a warning, and so is a\n"
                "Kafka setting that has no effect here (listed at the end). One that "
                "restricts or promises something is [rejected](#unsupported).\n"
                "\n"
                "*allowed*: `1..` at least 1, `0..1` a range, `a|b` one of these, `~` "
                "case-insensitive, `@voters` a list of `id@host:port`,\n"
                "`@servers` of `host:port`, `@throttled` `*` or a list of `partition:broker`, "
                "`@counts` a list of `host:number`,\n"
                "`@url` one HTTP or HTTPS URL, "
                "`@reset` `latest`, `earliest` or `by_duration:PnDTnHnMn.nS`, `@topic` a name "
                "that does not begin with `__`, `@ids` a list of node ids, `!` not empty,\n"
                "`@pattern` a regular expression, `@ranges` a list of `NAME=RANGE`.\n"
                "\n"
                "*change*: *at start* means only in the file; *per broker*, *cluster-wide* "
                "and *always* mean also dynamically, with immediate effect.\n"
                "A topic's value overrides a per-broker value, which overrides the "
                "cluster-wide value, which overrides the file. A topic inherits the\n"
                "corresponding server setting (`segment.ms`: `log.roll.ms`, else "
                "`log.roll.hours`). Controllers apply dynamic topic defaults, but take\n"
                "their own listeners and limits from the file. A dynamic `num.io.threads`, "
                "`num.network.threads` or `num.replica.fetchers` is stored but has no effect.\n"
                "craft's commands and `craft doctor` say so of any such value.\n"
                "\n"
                "*role*: the nodes on which a setting takes effect. A node of the other role "
                "warns about it at startup.\n"
                "\n"
                "`listener.name.<listener>.<setting>`, with the listener in lower case, sets "
                "a value for one listener.\n"
                "\n"
                "`make docs` generates this page.\n\n## Servers\n");
    for (size_t i = 0; i < ARRAY_LEN(SUBJECTS); i++) {
        buf_printf(out, "\n### %s\n\n", SUBJECTS[i].title);
        put_table(out, SETTINGS_SERVER, &SUBJECTS[i]);
    }
    buf_put_str(out, "\n## Topics\n\n");
    put_table(out, SETTINGS_TOPIC, NULL);
    buf_put_str(out, "\n## Groups\n\n");
    put_table(out, SETTINGS_GROUP, NULL);
    buf_put_str(out, "\n## Unsupported\n\n"
                     "Ignoring these would leave a cluster less secure or less capable than its "
                     "operator believes. With a value that is not accepted,\n"
                     "also under a listener prefix, a node does not start and an admin client gets "
                     "INVALID_CONFIG. To continue without the effect, remove\n"
                     "the setting or list it in `craft.ignored.settings`; for admin clients the "
                     "controllers' list applies. Values that are already\n"
                     "stored in the cluster's metadata are kept and have no effect.\n"
                     "\n");
    put_unsupported(out);
    buf_put_str(out, "\n## Without effect yet\n\n"
                     "These are validated, stored and described, but not implemented.\n\n");
    put_later(out);
    buf_put_str(out, "\n## Known, without effect\n\n");
    put_ignored(out);
}

START_TEST(page_matches_the_tables)
{
    struct buf page = {0};
    struct buf file = {0};
    put_page(&page);
    unit_read_file("docs/reference/settings.md", &file);
    ck_assert_msg(slice_eq(buf_slice(&page), buf_slice(&file)),
                  "docs/reference/settings.md is out of date: run `make docs`");
    buf_fini(&page);
    buf_fini(&file);
}
END_TEST

int main(int argc, char **argv)
{
    (void)argv;
    if (argc > 1) {
        struct buf page = {0};
        put_page(&page);
        fwrite(page.data, 1, page.len, stdout);
        buf_fini(&page);
        return EXIT_SUCCESS;
    }
    Suite *suite = suite_create("settings_doc");
    TCase *tc = tcase_create("settings_doc");
    tcase_add_test(tc, page_matches_the_tables);
    return unit_run(suite, tc);
}
