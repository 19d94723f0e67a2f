/* The end of delegation tokens; see tokens.h. */
#include "controller/decide/tokens.h"

/* As many as one operation may write; the rest next time. */
enum { EXPIRED_MAX = 1000 };

bool decide_token_is_over(const struct metadata_token *token, int64_t now_ms)
{
    return token->record.expiration_timestamp_ms < now_ms ||
           token->record.max_timestamp_ms < now_ms;
}

void decide_token_removal(const struct metadata_token *token, struct decision *out)
{
    decision_add(out, METADATA_RECORD_REMOVE_DELEGATION_TOKEN)->remove_delegation_token.token_id =
        token->record.token_id;
}

/* The log's own time is good enough: it moves while the controller lives. */
void decide_expired_tokens(const struct decide_input *in, struct decision *out)
{
    struct metadata_iter it = metadata_tokens(in->image);
    int64_t now_ms = metadata_image_timestamp_ms(in->image);
    const struct metadata_token *token;
    while ((token = metadata_token_next(&it)) != NULL && out->count < EXPIRED_MAX) {
        if (decide_token_is_over(token, now_ms)) {
            decide_token_removal(token, out);
        }
    }
}
