#include "storage/log/entry_group.h"

#include "storage/base/decode.h"
#include "storage/base/limits.h"
#include "storage/log/wire_walk.h"

/* LogEntry.changes, Change.records, Record.entry_piece */
static bool find_piece(const struct log_entry *e, struct span *ret)
{
	static const uint64_t fields[] = { 1, 1, 16 };

	*ret = log_entry_span(e);
	for (size_t i = 0; i < sizeof(fields) / sizeof(fields[0]); i++) {
		struct wire_walk w = wire_walk_start(*ret, fields[i]);

		if (!wire_walk_next(&w, ret))
			return false;
	}
	return true;
}

/* NULL: it is no piece. */
static const Tm__EntryPiece *unpack_piece(const struct log_entry *e, struct arena *a)
{
	struct span s;

	if (!find_piece(e, &s))
		return NULL;
	return decode_arena(&tm__entry_piece__descriptor, a, s);
}

bool log_entry_opens_group(const struct log_entry *e)
{
	struct arena a;

	arena_init(&a);
	const Tm__EntryPiece *piece = unpack_piece(e, &a);
	bool opens = piece != NULL && piece->index + 1 < piece->count;
	arena_free(&a);
	return opens;
}

void entry_group_reset(struct entry_group *g)
{
	buf_reset(&g->bytes);
	g->count = 0;
	log_entry_unref(&g->whole);
}

void entry_group_free(struct entry_group *g)
{
	entry_group_reset(g);
	buf_free(&g->bytes);
}

/* A leader writes the pieces of one group in a row; another leader has another version. */
static bool continues(const struct entry_group *g, const struct log_entry *e,
		      const Tm__EntryPiece *piece)
{
	return piece->index == g->count && (g->count == 0 || e->version == g->version) &&
	       piece->count <= LOG_GROUP_MAX_ENTRIES;
}

static const struct log_entry *add_piece(struct entry_group *g, const struct log_entry *e,
					 const Tm__EntryPiece *piece)
{
	if (piece->index == 0)
		entry_group_reset(g);
	if (!continues(g, e, piece)) {
		entry_group_reset(g);
		return NULL;
	}
	g->version = e->version;
	g->count++;
	buf_put(&g->bytes, (const char *)piece->bytes.data, piece->bytes.len);
	if (g->count < piece->count)
		return NULL;
	struct log_entry *whole =
		log_entry_new(e->partition, e->seq, e->version, buf_span(&g->bytes));

	entry_group_reset(g);
	g->whole = whole;
	return whole;
}

const struct log_entry *entry_group_add(struct entry_group *g, const struct log_entry *e)
{
	struct arena a;

	arena_init(&a);
	const Tm__EntryPiece *piece = unpack_piece(e, &a);
	const struct log_entry *whole = piece == NULL ? e : add_piece(g, e, piece);

	if (piece == NULL && (g->count > 0 || g->whole != NULL))
		entry_group_reset(g);
	arena_free(&a);
	return whole;
}
