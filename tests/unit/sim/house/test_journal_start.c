/* A new journal and the first start after a migration both rewrite meta.properties, on different
 * threads. So the journal waits until the broker has the metadata. */
#include "store/journal/journal.h"
#include "tests/unit/sim/house/links_fixture.h"

static bool has_journal(void)
{
    return store_fs_exists(sim_disk_store(broker(3)->disk), "/data/" STORE_JOURNAL_FILE);
}

static void each_controller(void (*act)(struct sim_host *host))
{
    for (int i = 0; i < w.controllers; i++) {
        act(w.nodes[i].host);
    }
}

START_TEST(a_replayed_journal_is_renewed_only_with_the_metadata)
{
    begin(NULL);
    set_config(METADATA_CONFIG_TOPIC, "t", "flush.messages", "1");
    start_writing(true);
    HOUSE_UNTIL(&w, 10, has_journal() && partition_at(3)->log_end_offset > 100);
    is_writing = false;
    run_s(1);
    each_controller(sim_host_pause);
    restart(broker(3), "");
    run_s(5);
    ck_assert(!has_journal());
    each_controller(sim_host_resume);
    HOUSE_UNTIL(&w, 30, has_journal());
    end();
}
END_TEST

UNIT_MAIN("journal_start", a_replayed_journal_is_renewed_only_with_the_metadata)
