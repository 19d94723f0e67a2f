/* Tokens are found by their HMAC, and each HMAC is computed once. */
#include "security/sasl/token_index.h"

#include "security/sasl/token.h"
#include "tests/lib/tenants.h"
#include "tests/unit/unit.h"

enum { TOKENS = 200 };

static bool finds(struct token_index *index, const struct metadata_image *image, const char *id)
{
    struct scram_key hmac;
    token_hmac(slice_str("secret"), slice_str(id), &hmac);
    const struct metadata_token *token =
        token_index_find(index, image, slice_str("secret"), scram_key_slice(&hmac));
    ck_assert(token == NULL || token == metadata_token(image, slice_str(id)));
    return token != NULL;
}

START_TEST(only_new_and_removed_tokens_cost_an_hmac)
{
    struct token_index index = {0};
    struct metadata_image *all = tenants_image(TOKENS, TENANTS_TOKENS);
    ck_assert(!finds(&index, all, "other"));
    ck_assert_ptr_null(token_index_find(&index, all, slice_str("secret"), slice_str("")));
    ck_assert(finds(&index, all, "t0") && finds(&index, all, "t199"));
    ck_assert_uint_eq(index.hmacs, TOKENS);

    /* An image that shares nothing with the first, as after a snapshot. */
    struct metadata_image *fewer = tenants_image(TOKENS - 1, TENANTS_TOKENS);
    ck_assert(!finds(&index, fewer, "t199") && finds(&index, fewer, "t0"));
    ck_assert_uint_eq(index.by_hash.count, TOKENS - 1);
    ck_assert(finds(&index, all, "t199"));
    ck_assert_uint_eq(index.hmacs, TOKENS + 2);
    metadata_image_unref(all);
    metadata_image_unref(fewer);
    token_index_fini(&index);
}
END_TEST

UNIT_MAIN("token_index", only_new_and_removed_tokens_cost_an_hmac)
