/* craft-decode: its limits and its request loop; see decode.h. */
#include "decode/decode.h"

#include <jansson.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <unistd.h>

#include "decode/format.h"
#include "decode/response.h"

#define BAD_REQUEST "invalid request"

struct format {
    const char *type;
    void *(*parse)(const struct decode_file *files, size_t count); /* NULL: it needs no schema */
    void (*print)(void *schema, const char *payload, size_t len, FILE *out);
};

struct slot {
    const struct format *format;
    void *schema;
};

/* The text is passed on as it is, so that numbers keep all their digits. */
static void print_json(void *schema, const char *payload, size_t len, FILE *out)
{
    (void)schema;
    json_error_t error;
    json_t *json = json_loadb(payload, len,
                              JSON_DECODE_ANY | JSON_DECODE_INT_AS_REAL | JSON_ALLOW_NUL, &error);
    if (json == NULL) {
        decode_fail(DECODE_BAD_RECORD, error.text);
    }
    json_decref(json);
    fwrite(payload, 1, len, out);
}

static const struct format formats[] = {
    {"AVRO", decode_avro_parse, decode_avro_print},
    {"JSON", NULL, print_json},
    {"PROTOBUF", decode_protobuf_parse, decode_protobuf_print},
};

static const struct format *find_format(const char *type)
{
    for (size_t i = 0; i < sizeof formats / sizeof *formats; i++) {
        if (strcmp(formats[i].type, type) == 0) {
            return &formats[i];
        }
    }
    decode_fail("unsupported schema type", type);
}

static struct slot parse_schema(const char *text, size_t len)
{
    json_t *json = json_loadb(text, len, 0, NULL);
    json_t *list = json_object_get(json, "files");
    const char *type = json_string_value(json_object_get(json, "type"));
    size_t count = json_array_size(list);
    if (type == NULL || count == 0 || count > DECODE_FILES_MAX) {
        decode_fail(BAD_REQUEST, "no schema");
    }
    struct decode_file files[DECODE_FILES_MAX];
    for (size_t i = 0; i < count; i++) {
        if (json_unpack(json_array_get(list, i), "{s:s, s:s}", "name", &files[i].name, "schema",
                        &files[i].text) != 0) {
            decode_fail(BAD_REQUEST, "a file has no name or no text");
        }
    }
    const struct format *format = find_format(type);
    struct slot slot = {format, format->parse == NULL ? NULL : format->parse(files, count)};
    json_decref(json);
    return slot;
}

/* The result is valid until the next call. */
static const char *read_input(size_t len)
{
    static char input[DECODE_BYTES_MAX];
    if (len > sizeof input || fread(input, 1, len, stdin) != len) {
        decode_fail(BAD_REQUEST, "too large or truncated");
    }
    return input;
}

static void handle(const struct decode_request *request, struct slot *slot)
{
    static char output[DECODE_BYTES_MAX];
    if (request->schema_bytes > 0) {
        *slot = parse_schema(read_input(request->schema_bytes), request->schema_bytes);
    }
    FILE *out = fmemopen(output, sizeof output, "w");
    if (slot->format == NULL || out == NULL) {
        decode_fail(BAD_REQUEST, "no schema, or no memory");
    }
    slot->format->print(slot->schema, read_input(request->payload_bytes), request->payload_bytes,
                        out);
    if (fflush(out) != 0 || ferror(out) || ftell(out) >= DECODE_BYTES_MAX) {
        decode_fail("the record is too large", "its JSON exceeds the limit");
    }
    decode_respond(output, (size_t)ftell(out));
    fclose(out);
}

/* It opens no file or socket, starts no process, and leaves no core dump. */
static void set_limits(void)
{
    static const struct {
        int resource;
        rlim_t max;
    } limits[] = {{RLIMIT_AS, DECODE_MEMORY_BYTES},
                  {RLIMIT_CPU, DECODE_CPU_S},
                  {RLIMIT_NOFILE, 0},
                  {RLIMIT_NPROC, 0}};
    for (size_t i = 0; i < sizeof limits / sizeof *limits; i++) {
        if (setrlimit(limits[i].resource, &(struct rlimit){limits[i].max, limits[i].max}) != 0) {
            decode_fail(DECODE_PROGRAM, "cannot set its resource limits");
        }
    }
    prctl(PR_SET_DUMPABLE, 0);
}

int main(int argc, char **argv)
{
    if (argc > 1 || isatty(STDIN_FILENO)) {
        fprintf(stderr, "%s decodes records for the console. Only a broker runs it.\n", argv[0]);
        return 2;
    }
    set_limits();
    struct slot slots[DECODE_SLOTS] = {0};
    struct decode_request request;
    while (fread(&request, sizeof request, 1, stdin) == 1 && request.slot < DECODE_SLOTS) {
        handle(&request, &slots[request.slot]);
    }
    return 0;
}
