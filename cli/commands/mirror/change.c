/* craft mirror pause, resume, recopy, delete and thaw. */
#include "base/search.h"
#include "cli/commands/mirror/mirror.h"
#include "cli/frame/hints.h"

static void add_topics(struct cli *cli, struct wire_alter_mirror_request *request, int first_word)
{
    request->topics = ARENA_ARRAY(&cli->arena, (size_t)cli->args.word_count, struct slice);
    for (int i = first_word; i < cli->args.word_count; i++) {
        request->topics[request->topics_count++] = slice_str(cli->args.words[i]);
    }
}

static void pause_mirror(struct cli *cli)
{
    mirror_send(cli, mirror_request(cli, WIRE_MIRROR_PAUSE));
}

const struct cli_verb cli_mirror_pause = {
    .name = "mirror pause",
    .words = "NAME",
    .about = "Stops copying until craft mirror resume; the topics stay read-only",
    .more = "Resume before the source's retention.ms or delete.retention.ms has passed.",
    .examples = "craft mirror pause dr {B}",
    .ask = pause_mirror,
};

static void resume(struct cli *cli)
{
    struct wire_alter_mirror_request *request = mirror_request(cli, WIRE_MIRROR_RESUME);
    request->accept_loss = cli_has(cli, "accept-loss");
    mirror_send(cli, request);
}

const struct cli_verb cli_mirror_resume = {
    .name = "mirror resume",
    .words = "NAME",
    .about = "Ends a pause, gives up a promotion, and checks failed partitions again",
    .more = "A partition that has other records than the source stays failed.",
    .examples = "craft mirror resume dr {B}",
    .options =
        (const struct args_option[]){
            ARGS_FLAG("accept-loss",
                      "go on where retention or compaction at the source has failed a copy;\n"
                      "deleted keys and aborted records may then show here"),
            {0}},
    .ask = resume,
};

/* The copy here may be the last one. */
static void recopy(struct cli *cli)
{
    struct wire_alter_mirror_request *request = mirror_request(cli, WIRE_MIRROR_RECOPY);
    const MIRROR_STATUS *status = mirror_fresh_status(cli, true);
    add_topics(cli, request, 1);
    request->validate_only = true;
    mirror_send(cli, request);
    for (int32_t i = 0; i < request->topics_count; i++) {
        bool is_at_source = false;
        for (int32_t t = 0; status != NULL && t < status->topics_count; t++) {
            is_at_source |= slice_eq(status->topics[t].name, request->topics[i]) &&
                            status->topics[t].is_at_source;
        }
        if (!is_at_source) {
            cli_fail(cli,
                     "the source does not show topic %.*s now; to discard it all the same, run: %s",
                     SLICE_ARG(request->topics[i]),
                     hints_text(cli, HINT("topic delete", .names = {request->topics[i]})));
        }
        if (!mirror_matches(cli, status->options.topics, request->topics[i]) ||
            mirror_matches(cli, status->options.excluded_topics, request->topics[i])) {
            cli_fail(
                cli,
                "topic %.*s would not be copied again: first select it with craft mirror alter",
                SLICE_ARG(request->topics[i]));
        }
    }
    request->validate_only = cli_has(cli, "dry-run");
    mirror_send(cli, request);
}

const struct cli_verb cli_mirror_recopy = {
    .name = "mirror recopy",
    .words = "NAME TOPIC…",
    .uses = CLI_DESTROYS,
    .about = "Deletes topics with a failed partition here, and copies them again",
    .more = "Records that the source no longer has are lost: save them first.",
    .examples = "craft mirror recopy dr orders {B}",
    .options =
        (const struct args_option[]){ARGS_FLAG("dry-run", "only check that it is possible"), {0}},
    .ask = recopy,
};

/* A checkpoint's group that stays expires as any other. */
static void delete_mirror(struct cli *cli)
{
    const char *id = arena_printf(&cli->arena, WIRE_MIRROR_GROUP_PREFIX "%s", cli->args.words[0]);
    struct slice group = slice_str(id);
    struct wire_delete_groups_request request = {.groups_names = &group, .groups_names_count = 1};
    const void *body = NULL;
    mirror_send(cli, mirror_request(cli, WIRE_MIRROR_DELETE));
    (void)!ask_try(cli, id, CLIENT_CALL(ASK_GROUP, DELETE_GROUPS, 2, &request), &body);
}

const struct cli_verb cli_mirror_delete = {
    .name = "mirror delete",
    .words = "NAME",
    .uses = CLI_DESTROYS,
    .about = "Forgets a stopped mirror; its topics, groups and ACLs stay",
    .more = "The source is then no longer watched for late writes, and cannot be reversed.",
    .examples = "craft mirror delete dr {B}",
    .ask = delete_mirror,
};

static void thaw(struct cli *cli)
{
    struct wire_alter_mirror_request *request = mirror_request(cli, WIRE_MIRROR_THAW);
    const MIRROR_STATUS *status = mirror_status(cli, SLICE_NULL);
    add_topics(cli, request, 0);
    for (int32_t i = 0; i < request->topics_count; i++) {
        if (!slices_contain(status->frozen_topics, (size_t)status->frozen_topics_count,
                            request->topics[i])) {
            cli_fail(cli, "topic %.*s is not frozen", SLICE_ARG(request->topics[i]));
        }
    }
    mirror_send(cli, request);
}

const struct cli_verb cli_mirror_thaw = {
    .name = "mirror thaw",
    .words = "TOPIC…",
    .uses = CLI_DESTROYS,
    .about = "Makes topics writable that a promotion of another cluster has frozen",
    .more = "Run it on the source, if that other cluster is lost or was a trial. Otherwise both\n"
            "write different records at the same offsets: use craft mirror reverse instead.",
    .examples = "craft mirror thaw orders {B}",
    .ask = thaw,
};
