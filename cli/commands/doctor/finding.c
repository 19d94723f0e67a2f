/* Rows of craft doctor; see finding.h. */
#include "cli/commands/doctor/finding.h"

void doctor_add(struct doctor *d, const struct finding *f)
{
    static const char *const names[] = {"ok", "doubtful", "FAILED"};
    TABLE_ROW(&d->cli->out, f->check, f->target, names[f->verdict],
              client_now_ms(d->cli) - f->start_ms, f->text, f->advice);
    d->bad += f->verdict == DOCTOR_BAD;
}

int64_t doctor_begin(struct doctor *d)
{
    client_restart_clock(d->cli);
    return client_now_ms(d->cli);
}

char *doctor_why(struct doctor *d)
{
    return arena_str(&d->cli->arena, slice_str(client_why(d->cli)));
}

void doctor_add_failure(struct doctor *d, struct finding *f, enum err e)
{
    f->verdict = DOCTOR_DOUBTFUL;
    f->text = client_why(d->cli)[0] == '\0' ? err_text(e) : doctor_why(d);
    f->advice = "it could not be looked at: see the other findings, and try again";
    doctor_add(d, f);
}
