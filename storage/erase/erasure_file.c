#include "storage/erase/erasure_file.h"

#include "storage/base/file.h"

#include <glib.h>
#include <string.h>
#include <xxhash.h>

static const char first_line[] = "tidemark-erasure 1\n";
enum { LINE_BYTES = sizeof(first_line) - 1, NUMBER_BYTES = 8 };
enum { HEAD_NUMBERS = 7, PROGRESS_NUMBERS = 4, PARTITION_NUMBERS = 3 };
enum { REQUESTS_NUMBERS = 3 + 3 * ERASER_REQUESTS_MAX, COLLECTION_NUMBERS = 2 };
/* Only this much of a key is stored, because the rest can be a name. */
enum { KEY_PREFIX_BYTES = 3 };

static void put_number(struct buf *to, uint64_t number)
{
	uint8_t bytes[NUMBER_BYTES];

	be64_put(bytes, number);
	buf_put(to, bytes, sizeof(bytes));
}

static int64_t take_number(const uint8_t **at)
{
	*at += NUMBER_BYTES;
	return (int64_t)be64_get(*at - NUMBER_BYTES);
}

static void put_progress(struct buf *to, const struct kv_erasure *e)
{
	uint8_t prefix[NUMBER_BYTES] = { 0 };

	if (e->next.bytes >= KEY_PREFIX_BYTES) {
		prefix[0] = KEY_PREFIX_BYTES;
		memcpy(prefix + 1, e->next.at, KEY_PREFIX_BYTES);
	}
	put_number(to, e->stage);
	put_number(to, e->family);
	put_number(to, e->last_file);
	buf_put(to, prefix, sizeof(prefix));
}

static void take_progress(const uint8_t **at, struct kv_erasure *e)
{
	e->stage = (unsigned)take_number(at);
	e->family = (unsigned)take_number(at) % KV_FAMILIES_STORED;
	e->last_file = (uint64_t)take_number(at);
	if (**at == KEY_PREFIX_BYTES)
		buf_put(&e->next, *at + 1, KEY_PREFIX_BYTES);
	*at += NUMBER_BYTES;
}

static void put_requests(struct buf *to, const struct erasure_state *s)
{
	put_number(to, s->requests.count);
	put_number(to, s->requests.collected);
	put_number(to, s->requests.served);
	for (size_t i = 0; i < ERASER_REQUESTS_MAX; i++) {
		put_number(to, s->requests.ring[i].id);
		put_number(to, s->requests.ring[i].number);
		put_number(to, (uint64_t)s->requests.ring[i].when);
	}
	for (unsigned i = 0; i < s->partition_count; i++) {
		put_number(to, s->partitions[i].collected_seq);
		put_number(to, (uint64_t)s->partitions[i].collected_at);
	}
}

static void take_requests(const uint8_t *at, struct erasure_state *s)
{
	s->requests.count = (uint64_t)take_number(&at);
	s->requests.collected = (uint64_t)take_number(&at);
	s->requests.served = (uint64_t)take_number(&at);
	for (size_t i = 0; i < ERASER_REQUESTS_MAX; i++) {
		s->requests.ring[i].id = (uint64_t)take_number(&at);
		s->requests.ring[i].number = (uint64_t)take_number(&at);
		s->requests.ring[i].when = take_number(&at);
	}
	for (unsigned i = 0; i < s->partition_count; i++) {
		s->partitions[i].collected_seq = (uint64_t)take_number(&at);
		s->partitions[i].collected_at = take_number(&at);
	}
}

void erasure_file_encode(const struct erasure_state *s, struct buf *ret)
{
	const int64_t head[HEAD_NUMBERS] = { s->pending,        s->running,      s->is_collected,
					     s->newest_message, s->history_from, s->requested,
					     s->tracks_messages };

	buf_reset(ret);
	buf_puts(ret, first_line);
	for (size_t i = 0; i < HEAD_NUMBERS; i++)
		put_number(ret, (uint64_t)head[i]);
	put_progress(ret, &s->state);
	put_progress(ret, &s->index);
	for (unsigned i = 0; i < s->partition_count; i++) {
		put_number(ret, (uint64_t)s->partitions[i].generation);
		put_number(ret, (uint64_t)s->partitions[i].deleted_accounts);
		put_number(ret, (uint64_t)s->partitions[i].saved_in_sync_at);
	}
	if (s->requests.count > 0)
		put_requests(ret, s);
	put_number(ret, XXH3_64bits(ret->at, ret->bytes));
}

static void decode_numbers(const uint8_t *at, struct erasure_state *s)
{
	s->pending = take_number(&at);
	s->running = take_number(&at);
	s->is_collected = take_number(&at);
	s->newest_message = take_number(&at);
	s->history_from = take_number(&at);
	s->requested = take_number(&at);
	s->tracks_messages = take_number(&at);
	take_progress(&at, &s->state);
	take_progress(&at, &s->index);
	for (unsigned i = 0; i < s->partition_count; i++) {
		s->partitions[i].generation = take_number(&at);
		s->partitions[i].deleted_accounts = take_number(&at);
		s->partitions[i].saved_in_sync_at = take_number(&at);
	}
}

bool erasure_file_read(const char *dir, struct erasure_state *s)
{
	size_t numbers = HEAD_NUMBERS + 2 * PROGRESS_NUMBERS +
			 (size_t)s->partition_count * PARTITION_NUMBERS;
	size_t requests_at = LINE_BYTES + numbers * NUMBER_BYTES;
	size_t requests_bytes =
		(REQUESTS_NUMBERS + (size_t)s->partition_count * COLLECTION_NUMBERS) * NUMBER_BYTES;
	char *path = g_build_filename(dir, "erasure", NULL), *contents = NULL;
	gsize bytes = 0;
	bool exists = g_file_get_contents(path, &contents, &bytes, NULL);
	bool has_requests = bytes == requests_at + requests_bytes + NUMBER_BYTES;
	size_t sum_at = requests_at + (has_requests ? requests_bytes : 0);
	bool is_valid =
		exists && bytes == sum_at + NUMBER_BYTES &&
		memcmp(contents, first_line, LINE_BYTES) == 0 &&
		be64_get((const uint8_t *)contents + sum_at) == XXH3_64bits(contents, sum_at);

	if (is_valid)
		decode_numbers((const uint8_t *)contents + LINE_BYTES, s);
	if (is_valid && has_requests)
		take_requests((const uint8_t *)contents + requests_at, s);
	g_free(contents);
	g_free(path);
	return is_valid;
}

int erasure_file_write(const char *dir, struct span contents)
{
	char *path = g_build_filename(dir, "erasure", NULL);
	int rc = file_replace(path, contents.at, contents.bytes);

	g_free(path);
	return rc;
}
