/* craft's side of tests/clients/kafka_settings.py, which describes the input and the output. */
#include <stdio.h>
#include <stdlib.h>

#include "metadata/settings/client_metrics.h"
#include "metadata/settings/roles.h"
#include "metadata/settings/rows.h"

enum { CLIENT_METRICS = SETTINGS_GROUP + 1, SCOPES };

static const char *const scopes[SCOPES] = {"server", "topic", "group", "client-metrics"};

static void print_row(int scope, const struct setting *row)
{
    static const char *const types[] = {"",     "BOOLEAN", "STRING", "INT",   "SHORT",
                                        "LONG", "DOUBLE",  "LIST",   "CLASS", "PASSWORD"};
    static const char *const modes[] = {"read-only", "per-broker", "cluster-wide", "always"};
    static const char *const roles[] = {"", "broker", "controller", "broker,controller"};
    printf("%s\t%s\t%s\t%s\t%s\t%s\t%s\n", scopes[scope], row->name, types[row->type],
           row->default_text == NULL ? "null" : row->default_text,
           row->range == NULL ? "" : row->range, modes[row->mode],
           scope == SETTINGS_SERVER ? roles[settings_roles_of(row->name)] : "");
}

static void list(void)
{
    for (int scope = 0; scope < CLIENT_METRICS; scope++) {
        size_t at = 0;
        for (const struct setting *row;
             (row = settings_next((enum settings_scope)scope, &at)) != NULL;) {
            print_row(scope, row);
        }
    }
    for (int i = 0; i < SETTINGS_CLIENT_METRICS_COUNT; i++) {
        print_row(CLIENT_METRICS, &settings_client_metrics_rows[i]);
    }
}

static bool is_valid(char *line)
{
    const char *scope_name = strsep(&line, "\t");
    struct slice name = slice_str(strsep(&line, "\t"));
    struct slice value = slice_str(strsep(&line, "\n"));
    int scope = 0;
    while (scope < CLIENT_METRICS && strcmp(scopes[scope], scope_name) != 0) {
        scope++;
    }
    struct buf why = {0};
    enum err e = scope == CLIENT_METRICS
                     ? settings_client_metrics_validate(name, value, &why)
                     : settings_validate((enum settings_scope)scope, name, value, &why);
    buf_fini(&why);
    return e == ERR_NONE;
}

int main(int argc, char **argv)
{
    if (argc > 1 && strcmp(argv[1], "list") == 0) {
        list();
        return EXIT_SUCCESS;
    }
    for (char line[4096]; fgets(line, sizeof line, stdin) != NULL;) {
        puts(is_valid(line) ? "true" : "false");
    }
    return EXIT_SUCCESS;
}
