#include "server/admin/reports/row_json.h"

#include "storage/base/base64.h"
#include "storage/base/err.h"
#include "storage/base/wipe.h"

#include <glib.h>
#include <stdlib.h>

enum field_form { AS_BOOL, AS_INT32, AS_UINT32, AS_INT64, AS_STRING, AS_BYTES, AS_MESSAGE };

static const size_t form_bytes[] = {
	[AS_BOOL] = sizeof(protobuf_c_boolean), [AS_INT32] = sizeof(int32_t),
	[AS_UINT32] = sizeof(uint32_t),         [AS_INT64] = sizeof(int64_t),
	[AS_STRING] = sizeof(char *),           [AS_BYTES] = sizeof(ProtobufCBinaryData),
	[AS_MESSAGE] = sizeof(void *),
};

static enum field_form form_of_field(const ProtobufCFieldDescriptor *f)
{
	assert((f->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) == 0);
	switch (f->type) {
	case PROTOBUF_C_TYPE_BOOL: return AS_BOOL;
	case PROTOBUF_C_TYPE_ENUM:
	case PROTOBUF_C_TYPE_INT32:
	case PROTOBUF_C_TYPE_SINT32:
	case PROTOBUF_C_TYPE_SFIXED32: return AS_INT32;
	case PROTOBUF_C_TYPE_UINT32:
	case PROTOBUF_C_TYPE_FIXED32: return AS_UINT32;
	case PROTOBUF_C_TYPE_INT64:
	case PROTOBUF_C_TYPE_SINT64:
	case PROTOBUF_C_TYPE_SFIXED64:
	case PROTOBUF_C_TYPE_UINT64:
	case PROTOBUF_C_TYPE_FIXED64: return AS_INT64;
	case PROTOBUF_C_TYPE_STRING: return AS_STRING;
	case PROTOBUF_C_TYPE_BYTES: return AS_BYTES;
	case PROTOBUF_C_TYPE_MESSAGE: return AS_MESSAGE;
	case PROTOBUF_C_TYPE_FLOAT:
	case PROTOBUF_C_TYPE_DOUBLE: break;
	}
	abort(); /* No row has such a field. */
}

/* ---- writing ---- */

/* Frees `text`. */
static json_t *text_to_json(char *text)
{
	json_t *j = json_string(text);

	g_free(text);
	return j;
}

static json_t *value_to_json(enum field_form form, const void *at)
{
	const ProtobufCBinaryData *bytes = at;

	switch (form) {
	case AS_BOOL: return json_boolean(*(const protobuf_c_boolean *)at);
	case AS_INT32: return json_integer(*(const int32_t *)at);
	case AS_UINT32: return json_integer(*(const uint32_t *)at);
	case AS_INT64: return json_integer(*(const int64_t *)at);
	case AS_STRING: return text_to_json(g_utf8_make_valid(*(char *const *)at, -1));
	case AS_BYTES: return text_to_json(g_base64_encode(bytes->data, bytes->len));
	case AS_MESSAGE: break;
	}
	return row_to_json(*(void *const *)at);
}

static json_t *field_to_json(const ProtobufCFieldDescriptor *f, const char *message)
{
	enum field_form form = form_of_field(f);
	const void *at = message + f->offset, *count = message + f->quantifier_offset;

	if (f->label != PROTOBUF_C_LABEL_REPEATED)
		return value_to_json(form, at);
	json_t *list = json_array();

	for (size_t i = 0; i < *(const size_t *)count; i++)
		(void)json_array_append_new(
			list, value_to_json(form, *(char *const *)at + i * form_bytes[form]));
	return list;
}

json_t *row_to_json(const void *message)
{
	if (message == NULL)
		return json_null();
	const ProtobufCMessageDescriptor *type = ((const ProtobufCMessage *)message)->descriptor;
	json_t *j = json_object();

	for (unsigned i = 0; i < type->n_fields; i++)
		(void)json_object_set_new(j, type->fields[i].name,
					  field_to_json(&type->fields[i], message));
	return j;
}

/* ---- reading ---- */

static bool bytes_from_json(const char *text, struct arena *a, ProtobufCBinaryData *ret)
{
	struct buf bytes = { 0 };
	bool is_valid = text != NULL && base64_take(span_str(text), &bytes) == OK;

	*ret = arena_copy_bytes(a, buf_span(&bytes));
	buf_wipe(&bytes);
	return is_valid;
}

static bool value_from_json(const ProtobufCFieldDescriptor *f, json_t *j, struct arena *a, void *at)
{
	json_int_t n = json_integer_value(j);
	const char *text = json_string_value(j);

	switch (form_of_field(f)) {
	case AS_BOOL: *(protobuf_c_boolean *)at = json_is_true(j); return json_is_boolean(j);
	case AS_INT32:
		*(int32_t *)at = (int32_t)n;
		return json_is_integer(j) && n == (int32_t)n &&
		       (f->type != PROTOBUF_C_TYPE_ENUM ||
			protobuf_c_enum_descriptor_get_value(f->descriptor, (int)n) != NULL);
	case AS_UINT32:
		*(uint32_t *)at = (uint32_t)n;
		return json_is_integer(j) && n == (uint32_t)n;
	case AS_INT64: *(int64_t *)at = n; return json_is_integer(j);
	case AS_STRING:
		*(char **)at = arena_strdup(a, span_str(text == NULL ? "" : text));
		return text != NULL;
	case AS_BYTES: return bytes_from_json(text, a, at);
	case AS_MESSAGE: break;
	}
	*(void **)at = row_from_json(f->descriptor, j, a);
	return *(void **)at != NULL || (json_is_null(j) && f->label != PROTOBUF_C_LABEL_REPEATED);
}

static bool field_from_json(const ProtobufCFieldDescriptor *f, json_t *j, struct arena *a,
			    char *message)
{
	void *at = message + f->offset, *count = message + f->quantifier_offset;

	if (f->label != PROTOBUF_C_LABEL_REPEATED)
		return value_from_json(f, j, a, at);
	size_t bytes = form_bytes[form_of_field(f)];
	char *items = *(char **)at = arena_alloc(a, json_array_size(j) * bytes);

	*(size_t *)count = json_array_size(j);
	for (size_t i = 0; i < json_array_size(j); i++)
		if (!value_from_json(f, json_array_get(j, i), a, items + i * bytes))
			return false;
	return json_is_array(j);
}

void *row_from_json(const ProtobufCMessageDescriptor *type, json_t *j, struct arena *a)
{
	const char *key;
	json_t *value;

	if (!json_is_object(j))
		return NULL;
	void *message = arena_alloc(a, type->sizeof_message);

	protobuf_c_message_init(type, message);
	json_object_foreach (j, key, value) {
		const ProtobufCFieldDescriptor *f =
			protobuf_c_message_descriptor_get_field_by_name(type, key);

		if (f == NULL || !field_from_json(f, value, a, message))
			return NULL;
	}
	return message;
}
