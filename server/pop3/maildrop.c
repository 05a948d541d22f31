#include "server/pop3/maildrop.h"

#include "server/imap/syntax/lexer.h"
#include "server/pop3/pop3_limits.h"
#include "storage/base/mem.h"

#include <stdlib.h>

struct maildrop_uidl {
	uint32_t uid;
	struct span text;
};

void maildrop_init(struct maildrop *d)
{
	*d = (struct maildrop){ 0 };
	arena_init(&d->arena);
}

void maildrop_free(struct maildrop *d)
{
	free(d->at);
	arena_free(&d->arena);
	*d = (struct maildrop){ 0 };
}

/* ---- what FETCH says ---- */

/* " ANNOTATION (name (value.priv "text"))" */
static enum parse take_note(struct cursor *c, struct arena *a, struct span *ret)
{
	struct span name;

	TRY(lex_space(c));
	TRY(lex_word(c, &name));
	TRY(lex_space(c));
	TRY(lex_char(c, '('));
	TRY(lex_astring(c, a, &name));
	TRY(lex_space(c));
	TRY(lex_char(c, '('));
	TRY(lex_word(c, &name));
	TRY(lex_space(c));
	return lex_nstring8(c, a, ret);
}

/* "RFC822.SIZE 42", and maybe the annotation. */
static bool take_row(struct span fetched, struct arena *a, uint32_t *bytes, struct span *uidl)
{
	struct buf line = { 0 };
	struct span word;

	buf_put_span(&line, fetched);
	buf_puts(&line, "\r\n"); /* or a word at the end might go on */
	struct cursor c = cursor_of(buf_span(&line));
	bool ok = lex_word(&c, &word) == PARSE_OK && lex_space(&c) == PARSE_OK &&
		  lex_number(&c, bytes) == PARSE_OK;
	if (ok && take_note(&c, a, uidl) == PARSE_OK && uidl->at != NULL)
		*uidl = arena_copy(a, *uidl);
	else
		*uidl = (struct span){ 0 };
	buf_free(&line);
	return ok;
}

/* The account's owner can write there what he likes. */
static bool is_uidl(struct span s)
{
	for (size_t i = 0; i < s.bytes; i++)
		if (s.at[i] <= ' ' || s.at[i] > '~')
			return false;
	return s.bytes > 0 && s.bytes <= POP3_UIDL_MAX_BYTES;
}

static void grow(struct maildrop *d)
{
	if (d->count < d->capacity)
		return;
	d->capacity = d->capacity == 0 ? 64 : 2 * d->capacity;
	d->at = mem_resize(d->at, d->capacity, sizeof(*d->at));
}

bool maildrop_add(struct maildrop *d, uint32_t uid, struct span fetched)
{
	struct span uidl;
	uint32_t bytes;

	if (d->count == POP3_MESSAGES_MAX || !take_row(fetched, &d->arena, &bytes, &uidl))
		return false;
	grow(d);
	d->at[d->count++] = (struct maildrop_message){ uid, bytes & INT32_MAX, 0 };
	d->left++;
	d->left_bytes += bytes;
	if (!is_uidl(uidl))
		return true;
	d->uidls = arena_more(&d->arena, d->uidls, d->uidl_count, sizeof(*d->uidls));
	d->uidls[d->uidl_count++] = (struct maildrop_uidl){ uid, uidl };
	return true;
}

/* ---- messages ---- */

struct maildrop_message *maildrop_message(const struct maildrop *d, uint32_t n)
{
	return n == 0 || n > d->count || d->at[n - 1].deleted ? NULL : &d->at[n - 1];
}

static int compare_uidls(const void *a, const void *b)
{
	const struct maildrop_uidl *x = a, *y = b;

	return (x->uid > y->uid) - (x->uid < y->uid);
}

void maildrop_set_former(struct maildrop *d, const uint32_t *at, size_t count)
{
	uint32_t *copy = arena_alloc(&d->arena, (count + 1) * sizeof(*copy));

	for (size_t i = 0; i < count; i++)
		copy[i] = at[i];
	d->former = copy;
	d->former_count = count;
}

static uint32_t uidvalidity_of(const struct maildrop *d, uint32_t uid)
{
	for (size_t i = 0; i + 1 < d->former_count; i += 2)
		if (uid < d->former[i])
			return d->former[i + 1];
	return d->uidvalidity;
}

void maildrop_put_uidl(const struct maildrop *d, uint32_t n, struct buf *out)
{
	struct maildrop_uidl key = { .uid = d->at[n - 1].uid };
	const struct maildrop_uidl *other =
		d->uidl_count == 0
			? NULL
			: bsearch(&key, d->uidls, d->uidl_count, sizeof(key), compare_uidls);

	if (other != NULL)
		buf_put_span(out, other->text);
	else
		buf_printf(out, "%08x%08x", key.uid, uidvalidity_of(d, key.uid));
}

void maildrop_delete(struct maildrop *d, struct maildrop_message *m)
{
	m->deleted = 1;
	d->left--;
	d->left_bytes -= m->bytes;
}

void maildrop_undelete_all(struct maildrop *d)
{
	for (uint32_t i = 0; i < d->count; i++) {
		if (!d->at[i].deleted)
			continue;
		d->at[i].deleted = 0;
		d->left++;
		d->left_bytes += d->at[i].bytes;
	}
}

void maildrop_deleted(const struct maildrop *d, struct uidset *to)
{
	for (uint32_t i = 0; i < d->count; i++)
		if (d->at[i].deleted)
			uidset_add(to, d->at[i].uid);
}
