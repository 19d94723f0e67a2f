/* The Kafka requests that the console sends for its users. */
#include "broker/console/private.h"
#include "security/acl/needs.h"
#include "tests/unit/unit.h"

/* The handler would check the permissions of the console's node, and not those of its user. */
START_TEST(no_request_for_brokers_leaves_a_check_to_its_handler)
{
    ck_assert(console_sends_to_brokers(WIRE_API_STREAMS_GROUP_DESCRIBE));
    for (int16_t api = 0; api < INT16_MAX; api++) {
        if (!console_sends_to_brokers(api)) {
            continue;
        }
        size_t count;
        const struct acl_need *needs = acl_needs_of(api, &count);
        ck_assert_msg(count > 0, "%s has no row", wire_api(api)->name);
        for (size_t i = 0; i < count; i++) {
            ck_assert_msg(needs[i].way != ACL_HANDLER, "%s", wire_api(api)->name);
        }
    }
}
END_TEST

UNIT_MAIN("console_apis", no_request_for_brokers_leaves_a_check_to_its_handler)
