#include "ops/loadgen/changes.h"

#include <stdlib.h>
#include <string.h>

static void reserve(struct changes *c, size_t more)
{
	size_t room = c->room > 0 ? c->room : 1024;

	if (c->count + more <= c->room)
		return;
	while (room < c->count + more)
		room *= 2;
	c->at = realloc(c->at, room * sizeof(*c->at));
	if (c->at == NULL)
		bench_die("out of memory");
	c->room = room;
}

void changes_add(struct changes *c, uint32_t mailbox, uint32_t uid, uint64_t modseq)
{
	reserve(c, 1);
	c->at[c->count++] = (struct change){ mailbox, uid, modseq };
}

void changes_join(struct changes *into, struct changes *from)
{
	reserve(into, from->count);
	if (from->count > 0)
		memcpy(into->at + into->count, from->at, from->count * sizeof(*from->at));
	into->count += from->count;
	free(from->at);
	*from = (struct changes){ 0 };
}

static int by_modseq(const void *a, const void *b)
{
	const struct change *x = a, *y = b;

	if (x->mailbox != y->mailbox)
		return x->mailbox < y->mailbox ? -1 : 1;
	return x->modseq < y->modseq ? -1 : x->modseq > y->modseq;
}

void changes_check(struct load *l, struct changes *c)
{
	if (c->count > 0)
		qsort(c->at, c->count, sizeof(*c->at), by_modseq);
	for (size_t i = 1; i < c->count; i++)
		if (by_modseq(&c->at[i - 1], &c->at[i]) == 0)
			load_wrong(l, &l->doubled,
				   "messages %u and %u were changed with MODSEQ %llu",
				   c->at[i - 1].uid, c->at[i].uid,
				   (unsigned long long)c->at[i].modseq);
	free(c->at);
	*c = (struct changes){ 0 };
}
