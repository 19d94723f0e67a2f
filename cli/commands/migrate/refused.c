/* Refused clients in a migration's status; see refused.h. */
#include "cli/commands/migrate/refused.h"

#include "cli/commands/migrate/survey.h"

void refused_print(const struct health_report *report, struct buf *out)
{
    for (size_t i = 0; i < report->count; i++) {
        buf_printf(out, "%s  %s: %s\n", i == 0 ? "\nClients with unsupported versions\n" : "",
                   report->items[i].target, report->items[i].text);
    }
}

void refused_query(struct remote *remote, const struct metadata_image *image, struct buf *out)
{
    struct migration_survey survey = migration_survey(remote, image);
    if (survey.failure != NULL) {
        buf_printf(out, "\nNot known whether clients are refused: %s\n", survey.failure);
    }
    refused_print(&survey.refused, out);
    if (survey.held != NULL) {
        buf_printf(out, "\nThe way back is refused\n  %s\n", survey.held);
    }
}

json_t *migration_report_json(const struct health_report *report)
{
    json_t *all = json_array();
    for (size_t i = 0; i < report->count; i++) {
        const struct health_finding *f = &report->items[i];
        json_array_append_new(all, json_pack("{s:s, s:o}", "target", f->target, "text",
                                             table_json_text(slice_str(f->text))));
    }
    return all;
}
