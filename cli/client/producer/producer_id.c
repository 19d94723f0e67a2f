/* InitProducerId without a transaction; see producer_id.h. */
#include "cli/client/producer/producer_id.h"

enum { INIT_VERSION = 4 };

enum err producer_id_get(struct cli *cli, struct producer_id *out)
{
    struct wire_init_producer_id_request request;
    wire_init(&wire_msg_init_producer_id_request, &request);
    request.transactional_id = SLICE_NULL;
    request.transaction_timeout_ms = INT32_MAX; /* counts for transactions only */
    const void *answer;
    *out = (struct producer_id){-1, -1};
    TRY(ask_try(cli, NULL, CLIENT_CALL(CLIENT_ANY, INIT_PRODUCER_ID, INIT_VERSION, &request),
                &answer));
    const struct wire_init_producer_id_response *response = answer;
    *out = (struct producer_id){response->producer_id, response->producer_epoch};
    return ERR_NONE;
}
