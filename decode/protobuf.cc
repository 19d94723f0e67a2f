/* Protobuf, read by Google's libprotobuf. This file is C++ because no C library parses .proto. */
#include <google/protobuf/compiler/parser.h>
#include <google/protobuf/dynamic_message.h>
#include <google/protobuf/io/zero_copy_stream_impl_lite.h>
#include <google/protobuf/util/json_util.h>

extern "C" {
#include "decode/format.h"
#include "decode/response.h"
}

namespace pb = google::protobuf;

namespace
{

struct Schema {
    pb::DescriptorPool pool;
    pb::DynamicMessageFactory factory;
    const pb::FileDescriptor *file = nullptr;
};

struct Errors : pb::io::ErrorCollector, pb::DescriptorPool::ErrorCollector {
    void AddError(int, int, const std::string &message) override
    {
        decode_fail(DECODE_BAD_SCHEMA, message.c_str());
    }

    void AddError(const std::string &, const std::string &, const pb::Message *, ErrorLocation,
                  const std::string &message) override
    {
        decode_fail(DECODE_BAD_SCHEMA, message.c_str());
    }
};

/* A registry does not list the well-known types as references. The library has them. */
const pb::FileDescriptor *build(pb::DescriptorPool &pool, const pb::FileDescriptorProto &file)
{
    for (const std::string &name : file.dependency()) {
        const auto *known = pb::DescriptorPool::generated_pool()->FindFileByName(name);
        if (known != nullptr && pool.FindFileByName(name) == nullptr) {
            pb::FileDescriptorProto copy;
            known->CopyTo(&copy);
            build(pool, copy);
        }
    }
    Errors errors;
    return pool.BuildFileCollectingErrors(file, &errors);
}

/* A zigzag varint in [0, count). */
int read_index(pb::io::CodedInputStream &in, int count)
{
    uint32_t zigzag = 0;
    if (!in.ReadVarint32(&zigzag) || zigzag % 2 != 0 || static_cast<int>(zigzag / 2) >= count) {
        decode_fail(DECODE_BAD_RECORD, "no such message type");
    }
    return static_cast<int>(zigzag / 2);
}

/* A payload begins with the path of indexes to its type. An empty path means the first type. */
const pb::Descriptor *read_type(pb::io::CodedInputStream &in, const pb::FileDescriptor &file)
{
    int depth = read_index(in, INT_MAX);
    const auto *type =
        file.message_type(depth == 0 ? 0 : read_index(in, file.message_type_count()));
    for (int i = 1; i < depth; i++) {
        type = type->nested_type(read_index(in, type->nested_type_count()));
    }
    return type;
}

} /* namespace */

void *decode_protobuf_parse(const struct decode_file *files, size_t count)
{
    auto *schema = new Schema;
    schema->pool.AllowUnknownDependencies(); /* such as a registry's built-in options */
    for (size_t i = 0; i < count; i++) {
        Errors errors;
        pb::io::ArrayInputStream text(files[i].text, static_cast<int>(strlen(files[i].text)));
        pb::io::Tokenizer tokens(&text, &errors);
        pb::compiler::Parser parser;
        pb::FileDescriptorProto file;
        parser.RecordErrorsTo(&errors);
        parser.Parse(&tokens, &file);
        file.set_name(files[i].name);
        schema->file = build(schema->pool, file);
    }
    if (schema->file == nullptr || schema->file->message_type_count() == 0) {
        decode_fail(DECODE_BAD_SCHEMA, "it has no message type");
    }
    return schema;
}

void decode_protobuf_print(void *parsed, const char *payload, size_t len, FILE *out)
{
    auto *schema = static_cast<Schema *>(parsed);
    pb::io::CodedInputStream in(reinterpret_cast<const uint8_t *>(payload), static_cast<int>(len));
    const pb::Descriptor *type = read_type(in, *schema->file);
    std::unique_ptr<pb::Message> message(schema->factory.GetPrototype(type)->New());
    if (!message->ParseFromCodedStream(&in) || !in.ConsumedEntireMessage()) {
        decode_fail(DECODE_BAD_RECORD, ("not a " + type->full_name()).c_str());
    }
    size_t bytes = message->ByteSizeLong();
    message->DiscardUnknownFields();
    if (message->ByteSizeLong() != bytes) { /* JSON would omit them without a sign */
        decode_fail(DECODE_BAD_RECORD, "it has unknown fields");
    }
    pb::util::JsonPrintOptions options;
    options.preserve_proto_field_names = true;
    options.always_print_primitive_fields = true;
    std::string json;
    auto status = pb::util::MessageToJsonString(*message, &json, options);
    if (!status.ok()) {
        decode_fail(DECODE_BAD_RECORD, status.ToString().c_str());
    }
    fwrite(json.data(), 1, json.size(), out);
}
