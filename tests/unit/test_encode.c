/* test_encode.c: random messages of the schemas are encoded and decoded as protobuf-c does it. */
#include "tests/unit/random.h"

#include "proto/op.pb-c.h"
#include "proto/peer.pb-c.h"
#include "proto/read.pb-c.h"
#include "proto/record.pb-c.h"
#include "proto/row.pb-c.h"
#include "storage/base/decode.h"
#include "storage/base/encode.h"

#include <check.h>

enum { ROUNDS = 4000, DEPTH_MAX = 6, MANY = 4, TEXT_BYTES = 200 };

static const ProtobufCMessageDescriptor *const kinds[] = {
	&tm__log_entry__descriptor,   &tm__encoded_entry__descriptor, &tm__op__descriptor,
	&tm__op_result__descriptor,   &tm__read__descriptor,          &tm__read_frame__descriptor,
	&tm__message_row__descriptor, &tm__mailbox_row__descriptor,   &tm__peer_message__descriptor,
};

static struct test_random r;
static struct arena a;
static bool with_unknown = true;

static ProtobufCMessage *message_draw(const ProtobufCMessageDescriptor *d, unsigned depth);

static uint64_t number_draw(void)
{
	return random_below(&r, 4) == 0 ? 0 : random_u64(&r) >> random_below(&r, 64);
}

static void value_draw(const ProtobufCFieldDescriptor *f, char *at, unsigned depth)
{
	size_t bytes = random_below(&r, TEXT_BYTES);
	uint64_t n = number_draw();

	if (f->type == PROTOBUF_C_TYPE_BYTES) {
		*(ProtobufCBinaryData *)(void *)at =
			(ProtobufCBinaryData){ bytes, arena_zalloc(&a, bytes + 1) };
	} else if (f->type == PROTOBUF_C_TYPE_STRING) {
		char *text = arena_zalloc(&a, bytes + 1);

		memset(text, 'x', bytes);
		memcpy(at, &text, sizeof(text));
	} else if (f->type == PROTOBUF_C_TYPE_MESSAGE) {
		ProtobufCMessage *m = message_draw(f->descriptor, depth + 1);

		memcpy(at, &m, sizeof(m));
	} else if (f->type == PROTOBUF_C_TYPE_BOOL) {
		*(protobuf_c_boolean *)(void *)at = n % 2 != 0;
	} else if (f->type == PROTOBUF_C_TYPE_INT64 || f->type == PROTOBUF_C_TYPE_UINT64 ||
		   f->type == PROTOBUF_C_TYPE_SINT64 || f->type == PROTOBUF_C_TYPE_FIXED64) {
		memcpy(at, &n, 8);
	} else {
		memcpy(at, &n, 4);
	}
}

static void field_draw(const ProtobufCFieldDescriptor *f, char *m, unsigned depth)
{
	bool numbers = f->type != PROTOBUF_C_TYPE_MESSAGE;
	size_t count = random_below(&r, MANY);
	char *values = arena_zalloc(&a, count * sizeof(ProtobufCBinaryData) + 1);

	if ((!numbers && depth == DEPTH_MAX) || random_below(&r, 3) == 0)
		return;
	if (f->label != PROTOBUF_C_LABEL_REPEATED) {
		if ((f->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) != 0)
			memcpy(m + f->quantifier_offset, &f->id, sizeof(f->id));
		value_draw(f, m + f->offset, depth);
		return;
	}
	size_t each = f->type == PROTOBUF_C_TYPE_BYTES ? sizeof(ProtobufCBinaryData)
		      : f->type == PROTOBUF_C_TYPE_UINT32 || f->type == PROTOBUF_C_TYPE_ENUM ||
				      f->type == PROTOBUF_C_TYPE_BOOL
			      ? 4
			      : 8;
	for (size_t i = 0; i < count; i++)
		value_draw(f, values + i * each, depth);
	memcpy(m + f->quantifier_offset, &count, sizeof(count));
	memcpy(m + f->offset, &values, sizeof(values));
}

static ProtobufCMessage *message_draw(const ProtobufCMessageDescriptor *d, unsigned depth)
{
	static uint8_t newer[] = { 5 };
	static ProtobufCMessageUnknownField unknown = { 3000, PROTOBUF_C_WIRE_TYPE_VARINT, 1,
							newer };
	ProtobufCMessage *m = arena_alloc(&a, d->sizeof_message);

	d->message_init(m);
	for (unsigned i = 0; i < d->n_fields; i++)
		field_draw(&d->fields[i], (char *)m, depth);
	if (with_unknown && random_below(&r, 8) == 0) {
		m->n_unknown_fields = 1;
		m->unknown_fields = &unknown;
	}
	return m;
}

START_TEST(test_the_same_bytes)
{
	unsigned small = 0;

	r = random_start("encode");
	arena_init(&a);
	for (unsigned i = 0; i < random_rounds(ROUNDS); i++) {
		const ProtobufCMessage *m = message_draw(
			kinds[i % (sizeof(kinds) / sizeof(kinds[0]))], random_below(&r, DEPTH_MAX));
		size_t bytes = protobuf_c_message_get_packed_size(m);
		uint8_t *expected = arena_alloc(&a, bytes + 1);
		uint8_t room[ENCODE_ROOM_BYTES];
		struct buf b = { 0 };
		struct span s;

		protobuf_c_message_pack(m, expected);
		ck_assert_int_eq(encode_into(m, room, &s), bytes <= ENCODE_ROOM_BYTES);
		ck_assert(bytes > ENCODE_ROOM_BYTES || span_eq(s, span_of(expected, bytes)));
		ck_assert(span_eq(encode_arena(&a, m), span_of(expected, bytes)));
		buf_putc(&b, '!');
		encode_buf(&b, m);
		ck_assert(span_eq(span_of(b.at + 1, b.bytes - 1), span_of(expected, bytes)));
		buf_free(&b);
		small += bytes <= ENCODE_ROOM_BYTES;
		arena_reset(&a);
	}
	ck_assert_uint_gt(small, 0);
	arena_free(&a);
}
END_TEST

static void expect_same_decoding(const ProtobufCMessageDescriptor *d, struct span bytes)
{
	const ProtobufCMessage *ours = decode_arena(d, &a, bytes);
	const ProtobufCMessage *theirs =
		protobuf_c_message_unpack(d, &a.pb, bytes.bytes, (const uint8_t *)bytes.at);

	if (theirs != NULL) { /* With a field 0, it cannot read what it writes. */
		struct span again = encode_arena(&a, theirs);

		if (!protobuf_c_message_unpack(d, &a.pb, again.bytes, (const uint8_t *)again.at))
			theirs = NULL;
	}
	ck_assert_int_eq(ours == NULL, theirs == NULL);
	ck_assert(ours == NULL || span_eq(encode_arena(&a, ours), encode_arena(&a, theirs)));
}

/* Each message is decoded whole, twice in a row, truncated and with damaged bytes. */
START_TEST(test_the_same_messages)
{
	r = random_start("decode");
	arena_init(&a);
	for (unsigned i = 0; i < random_rounds(ROUNDS); i++) {
		const ProtobufCMessageDescriptor *d = kinds[i % (sizeof(kinds) / sizeof(kinds[0]))];

		with_unknown = random_below(&r, 4) == 0;
		struct span s = encode_arena(&a, message_draw(d, DEPTH_MAX - random_below(&r, 4)));
		char *twice = arena_alloc(&a, 2 * s.bytes + 1);

		memcpy(twice, s.at, s.bytes);
		memcpy(twice + s.bytes, s.at, s.bytes);
		expect_same_decoding(d, s);
		expect_same_decoding(d, span_of(twice, 2 * s.bytes));
		expect_same_decoding(d, span_of(s.at, random_below(&r, (uint32_t)s.bytes + 1)));
		for (unsigned k = 0; k < 3 && s.bytes > 0; k++) {
			twice[random_below(&r, (uint32_t)s.bytes)] = (char)random_u64(&r);
			expect_same_decoding(d, span_of(twice, s.bytes));
		}
		arena_reset(&a);
	}
	arena_free(&a);
}
END_TEST

START_TEST(test_a_padded_field_zero_is_refused_at_any_depth)
{
	const ProtobufCMessageDescriptor *d = &tm__op__descriptor;
	uint8_t nested[16];
	size_t at = 0;

	for (uint32_t tag = TM__OP__WHAT_PUT_CHUNK << 3 | 2; tag > 0; tag >>= 7)
		nested[at++] = (uint8_t)((tag & 0x7f) | (tag > 0x7f ? 0x80 : 0));
	memcpy(nested + at, "\x03\x80\x00\x00", 4);
	arena_init(&a);
	ck_assert_ptr_null(decode_arena(d, &a, span_of(nested + at + 1, 3)));
	ck_assert_ptr_null(decode_arena(d, &a, span_of(nested, at + 4)));
	nested[at + 2] = 0x7f; /* an unknown field of a newer version */
	ck_assert_ptr_nonnull(decode_arena(d, &a, span_of(nested, at + 4)));
	arena_free(&a);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("encode");
	TCase *t = tcase_create("encode");

	tcase_set_timeout(t, 120);
	tcase_add_test(t, test_the_same_bytes);
	tcase_add_test(t, test_the_same_messages);
	tcase_add_test(t, test_a_padded_field_zero_is_refused_at_any_depth);
	suite_add_tcase(s, t);
	SRunner *sr = srunner_create(s);
	srunner_run_all(sr, CK_ENV);
	int failed = srunner_ntests_failed(sr);
	srunner_free(sr);
	return failed == 0 ? 0 : 1;
}
