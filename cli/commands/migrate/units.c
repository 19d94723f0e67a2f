/* See units.h. The properties are those of systemd.unit(5) and systemd.exec(5). */
#include "cli/commands/migrate/units.h"

#include "base/text.h"
#include "metadata/settings/unsupported.h"

static struct slice property(struct slice shown, const char *name)
{
    for (struct slice line; text_item(&shown, '\n', &line);) {
        struct slice key;
        if (text_item(&line, '=', &key) && slice_eq_str(key, name)) {
            return line;
        }
    }
    return SLICE_NULL;
}

/* Takes a word off a property's list, where one with a blank is quoted. NULL: there is none. */
static const char *take_word(struct cli *cli, struct slice *list)
{
    struct slice word;
    *list = text_strip(*list, " ");
    bool is_quoted = text_begins(*list, "\"") && text_item(list, '"', &word);
    return list->len > 0 && text_item(list, is_quoted ? '"' : ' ', &word)
               ? arena_str(&cli->arena, word)
               : NULL;
}

static void report(struct cli *cli, struct migrate_findings *findings, const char *unit,
                   const char *text)
{
    if (!settings_is_ignored(migration_ignored(&(struct migration){.cli = cli}), slice_str(unit))) {
        migrate_find(findings, MIGRATE_STOP, slice_str(unit), "%s. Or give --ignore %s", text,
                     unit);
    }
}

/* ---- the unit that stops ---- */

/* After= and Before= only order units, so they are not here. */
static const struct {
    const char *property; /* of the broker's unit */
    const char *key;      /* in the files of the other one */
    const char *effect;
} dependencies[] = {
    {"RequiredBy", "Requires=", "stop with"},
    {"RequisiteOf", "Requisite=", "stop with"},
    {"BoundBy", "BindsTo=", "stop with"},
    {"ConsistsOf", "PartOf=", "stop with"},
    {"WantedBy", "Wants=", "restart"},
    {"UpheldBy", "Upholds=", "restart"},
    {"PropagatesStopTo", "StopPropagatedFrom=", "stop with"},
};

/* The line of the files of `other` that names `id`, and its file. NULL: there is none. */
static const char *find_line(struct cli *cli, const char *other, const char *key, const char *id)
{
    struct slice rest = service_query(cli, "cat", other);
    struct slice file = slice_str(other);
    for (struct slice line; text_item(&rest, '\n', &line);) {
        line = text_strip(line, TEXT_SPACE);
        file = text_begins(line, "# /") ? text_strip(line, "# ") : file;
        if (text_begins(line, key) && text_has(line, id)) {
            return arena_printf(&cli->arena, "the line `%.*s` of %.*s", SLICE_ARG(line),
                                SLICE_ARG(file));
        }
    }
    return NULL;
}

bool units_check_stop(struct cli *cli, const char *unit, struct migrate_findings *findings)
{
    struct slice shown = service_query(cli, "show", unit);
    if (slice_is_null(shown) || slice_eq_str(property(shown, "LoadState"), "not-found")) {
        return false;
    }
    const char *id = arena_str(&cli->arena, property(shown, "Id"));
    for (size_t i = 0; i < ARRAY_LEN(dependencies); i++) {
        struct slice list = property(shown, dependencies[i].property);
        for (const char *other; (other = take_word(cli, &list)) != NULL;) {
            const char *line = find_line(cli, other, dependencies[i].key, id);
            /* A target without such a line enables the unit, which `systemctl disable` undoes. */
            if (line != NULL || !text_ends(slice_str(other), ".target")) {
                report(cli, findings, other,
                       arena_printf(&cli->arena,
                                    "it would %s %s. Remove that name from %s, and run `systemctl "
                                    "daemon-reload`",
                                    dependencies[i].effect, id,
                                    line != NULL ? line : dependencies[i].key));
            }
        }
    }
    return true;
}

/* ---- the unit that starts ---- */

/* ReadWritePaths= undoes only the rows without a `remedy`. */
static const struct {
    const char *property;
    const char *value; /* NULL: the property lists the places */
    const char *places;
    const char *remedy;
} sandbox[] = {
    {"PrivateTmp", "yes", "/tmp /var/tmp", "PrivateTmp=no"},
    {"ProtectHome", "yes", "/home /root /run/user", "ProtectHome=no"},
    {"ProtectHome", "tmpfs", "/home /root /run/user", "ProtectHome=no"},
    {"InaccessiblePaths", NULL, NULL, "InaccessiblePaths="},
    {"ProtectHome", "read-only", "/home /root /run/user", NULL},
    {"ProtectSystem", "yes", "/usr /boot /efi", NULL},
    {"ProtectSystem", "full", "/usr /boot /efi /etc", NULL},
    {"ProtectSystem", "strict", "/", NULL},
    {"ReadOnlyPaths", NULL, NULL, NULL},
};

static const char *resolve(struct cli *cli, const char *path)
{
    return arena_str(&cli->arena, migration_path(cli, path));
}

/* Whether the directory is at or below one of the paths, which are relative to `base`. */
static bool is_within(struct cli *cli, const char *dir, const char *base, struct slice paths)
{
    for (const char *path; (path = take_word(cli, &paths)) != NULL;) {
        path += strspn(path, "-+");
        path =
            resolve(cli, arena_printf(&cli->arena, "%s%.*s", base, (int)strcspn(path, ":"), path));
        size_t len = strlen(path);
        if (strncmp(dir, path, len) == 0 && (len == 1 || dir[len] == '/' || dir[len] == '\0')) {
            return true;
        }
    }
    return false;
}

/* A symbolic link to the directory must be visible, but need not be writable. */
static void check_dir(struct cli *cli, const char *unit, struct slice shown, const char *link,
                      struct migrate_findings *findings)
{
    const char *dir = resolve(cli, link);
    bool is_writable = is_within(cli, dir, "", property(shown, "ReadWritePaths")) ||
                       is_within(cli, dir, "", property(shown, "ReadWriteDirectories")) ||
                       is_within(cli, dir, "/var/lib/", property(shown, "StateDirectory"));
    for (size_t i = 0; i < ARRAY_LEN(sandbox); i++) {
        const char *remedy = sandbox[i].remedy;
        struct slice value = property(shown, sandbox[i].property);
        struct slice places = sandbox[i].value == NULL                ? value
                              : slice_eq_str(value, sandbox[i].value) ? slice_str(sandbox[i].places)
                                                                      : SLICE_NULL;
        if (remedy != NULL ? is_within(cli, dir, "", places) || is_within(cli, link, "", places)
                           : is_within(cli, dir, "", places) && !is_writable) {
            report(cli, findings, unit,
                   arena_printf(&cli->arena,
                                "with %s=%.*s it could not write to %s. Run `systemctl edit %s`, "
                                "and enter the lines `[Service]` and `%s`",
                                sandbox[i].property, SLICE_ARG(value), link, unit,
                                remedy != NULL
                                    ? remedy
                                    : arena_printf(&cli->arena, "ReadWritePaths=\"%s\"", dir)));
            return;
        }
    }
}

void units_check_start(struct cli *cli, const char *unit, char *const *dirs,
                       struct migrate_findings *findings)
{
    struct slice shown = service_query(cli, "show", unit);
    if (slice_eq_str(property(shown, "LoadState"), "masked")) {
        report(cli, findings, unit,
               arena_printf(&cli->arena, "it is masked. Run `systemctl unmask %s`", unit));
    }
    for (; *dirs != NULL; dirs++) {
        if (!is_within(cli, *dirs, "", property(shown, "BindPaths"))) {
            check_dir(cli, unit, shown, *dirs, findings);
        }
    }
}

enum err units_check_change(struct machine *machine, const struct service *next)
{
    struct migration own = {.cli = machine->cli}; /* other findings do not block a way back */
    bool stops_kafka = next == &machine->craft || handover_holder(machine->dirs) == HANDOVER_KAFKA;
    const char *unit = stops_kafka ? machine->kafka.unit : machine->craft.unit;
    if (unit != NULL && !units_check_stop(own.cli, unit, &own.findings)) {
        report(own.cli, &own.findings, unit, "`systemctl show` fails for it. Fix that");
    }
    if (next->unit != NULL) {
        units_check_start(own.cli, next->unit, machine->dirs, &own.findings);
    }
    enum err e = migration_check_clear(&own);
    migrate_findings_fini(&own.findings);
    return e;
}
