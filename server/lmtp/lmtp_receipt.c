#include "server/lmtp/lmtp_receipt.h"

#include "server/front/ask.h"
#include "server/lmtp/lmtp_store.h"

#include <assert.h>
#include <glib.h>
#include <xxhash.h>

struct lmtp_digest {
	XXH3_state_t *state;
};

struct lmtp_digest *lmtp_digest_new(const struct front *f, struct span ident, struct span sender)
{
	if (ident.bytes == 0 || !router_knows(front_router(f), FEATURE_RECEIPTS))
		return NULL;
	struct lmtp_digest *d = g_new(struct lmtp_digest, 1);
	uint8_t lengths[16];

	d->state = XXH3_createState();
	assert(d->state != NULL);
	(void)XXH3_128bits_reset(d->state);
	be64_put(lengths, ident.bytes);
	be64_put(lengths + 8, sender.bytes);
	lmtp_digest_put(d, span_of(lengths, sizeof(lengths)));
	lmtp_digest_put(d, ident);
	lmtp_digest_put(d, sender);
	return d;
}

void lmtp_digest_free(struct lmtp_digest **d)
{
	if (*d == NULL)
		return;
	(void)XXH3_freeState((*d)->state);
	g_free(*d);
	*d = NULL;
}

void lmtp_digest_put(struct lmtp_digest *d, struct span bytes)
{
	if (bytes.bytes > 0)
		(void)XXH3_128bits_update(d->state, bytes.at, bytes.bytes);
}

static Tm__Receipt receipt_of(struct span text)
{
	const XXH128_hash_t hash = XXH3_128bits(text.at, text.bytes);
	Tm__Receipt r = TM__RECEIPT__INIT;

	r.key = hash.high64 | 1;
	r.check = hash.low64;
	return r;
}

Tm__Receipt lmtp_receipt_compute(const struct lmtp_digest *d, const char *account,
				 const char *address, const char *folder)
{
	const char *const names[] = { account, address, folder == NULL ? "" : folder };
	XXH128_canonical_t message;
	struct buf text = { 0 };

	XXH128_canonicalFromHash(&message, XXH3_128bits_digest(d->state));
	buf_put(&text, message.digest, sizeof(message.digest));
	for (size_t i = 0; i < G_N_ELEMENTS(names); i++)
		buf_put(&text, names[i], strlen(names[i]) + 1);
	const Tm__Receipt receipt = receipt_of(buf_span(&text));

	buf_free(&text);
	return receipt;
}

Tm__Receipt lmtp_receipt_of_copy(const Tm__Receipt *whole, size_t index, const char *mailbox)
{
	uint8_t text[32];

	be64_put(text, whole->key);
	be64_put(text + 8, whole->check);
	be64_put(text + 16, index);
	be64_put(text + 24, receipt_of(span_str(mailbox)).key);
	return receipt_of(span_of(text, sizeof(text)));
}

static void on_receipt_found(void *data, struct ask *a, const Tm__OpResult *r)
{
	const struct lmtp_receipt_query *q = data;

	(void)a;
	if (r->outcome == TM__OUTCOME__NAME_EXISTS)
		q->done(q->data, TM__OUTCOME__DONE);
	else
		q->done(q->data,
			lmtp_store_is_temporary(r->outcome) ? r->outcome : TM__OUTCOME__GONE);
}

static void on_receipt_added(void *data, struct ask *a, const Tm__OpResult *r)
{
	const struct lmtp_receipt_query *q = data;

	(void)a;
	q->done(q->data, lmtp_store_is_temporary(r->outcome) ? r->outcome : TM__OUTCOME__DONE);
}

static void send_receipt(const struct lmtp_receipt_query *q, const Tm__Receipt *receipt,
			 bool only_look)
{
	struct ask *a = ask_new(front_loop(q->front));
	struct arena *arena = ask_arena(a);
	struct lmtp_receipt_query *copy = arena_alloc(arena, sizeof(*copy));
	Tm__Op *op = ask_op(a, q->report->account, TM__OP__WHAT_NOTE_RECEIPT);

	assert(q->report->has_receipt);
	*copy = *q;
	op->account_id = q->report->account_id.v;
	op->who = arena_copy_message(arena, &q->origin->who->base);
	op->note_receipt->receipt = arena_copy_message(arena, &receipt->base);
	op->note_receipt->only_look = only_look;
	if (only_look)
		op->note_receipt->arrival =
			lmtp_origin_describe(q->origin, q->front, NULL, q->report, arena);
	ask_for_command(a, q->command_ms);
	ask_send_op(a, only_look ? on_receipt_found : on_receipt_added, copy);
}

void lmtp_receipt_find(const struct lmtp_receipt_query *q)
{
	send_receipt(q, &q->report->receipt, true);
}

void lmtp_receipt_add(const struct lmtp_receipt_query *q, const Tm__Receipt *receipt)
{
	send_receipt(q, receipt, false);
}
