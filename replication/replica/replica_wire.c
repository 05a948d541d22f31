#include "replication/replica/replica_wire.h"

#include "proto/peer.pb-c.h"
#include "storage/base/decode.h"
#include "storage/base/encode.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"

#include <assert.h>

enum {
	HEAD_BYTES = 512, /* of a message beside its entries: configuration, positions */
	ENTRY_HEAD_BYTES = 32,
};
static_assert(HEAD_BYTES + ENTRY_HEAD_BYTES + LOG_ENTRY_MAX_BYTES + TRANSPORT_ENVELOPE_MAX_BYTES <
		      TRANSPORT_CONTROL_FRAME_MAX_BYTES,
	      "an entry fits a frame");

size_t replica_wire_fit(struct log_entry *const *entries, size_t count)
{
	size_t room = TRANSPORT_CONTROL_FRAME_MAX_BYTES - TRANSPORT_ENVELOPE_MAX_BYTES - HEAD_BYTES;
	size_t n = 0;

	while (n < count && n < REPLICA_WINDOW_ENTRIES) {
		size_t bytes = entries[n]->bytes + ENTRY_HEAD_BYTES;

		if (bytes > room && n > 0)
			break;
		room -= bytes < room ? bytes : room;
		n++;
	}
	return n;
}

/* ---- out ---- */

/* What a packed message points to. */
struct parts {
	Tm__PeerMessage m;
	Tm__PeerConfiguration config;
	Tm__PeerSwap by;
	uint32_t followers[FOLLOWERS_MAX];
	Tm__PeerFormerMember former[FORMER_MEMBERS_MAX];
	Tm__PeerFormerMember *former_list[FORMER_MEMBERS_MAX];
	Tm__PeerPosition resumed[RESUMPTIONS_MAX];
	Tm__PeerPosition *resumed_list[RESUMPTIONS_MAX];
	Tm__PeerPosition prev, end;
	Tm__PeerAppend append;
	Tm__PeerAck ack;
	Tm__PeerRefuse refuse;
	Tm__PeerTell tell;
	Tm__PeerOffer offer;
	Tm__PeerRequest request;
	Tm__PeerEntry entries[REPLICA_WINDOW_ENTRIES];
	Tm__PeerEntry *list[REPLICA_WINDOW_ENTRIES];
};

static Tm__PeerPosition *put_pos(Tm__PeerPosition *at, struct log_pos pos)
{
	tm__peer_position__init(at);
	at->seq = pos.seq.v;
	at->version = pos.version;
	return at;
}

static void put_former(struct parts *w, const struct configuration *c)
{
	for (unsigned i = 0; i < c->former_count; i++) {
		tm__peer_former_member__init(&w->former[i]);
		w->former[i].node = c->former[i].node.v;
		w->former[i].version = c->former[i].version;
		w->former_list[i] = &w->former[i];
	}
	w->config.former = w->former_list;
	w->config.n_former = c->former_count;
}

static void put_config(struct parts *w, const struct configuration *c)
{
	tm__peer_configuration__init(&w->config);
	tm__peer_swap__init(&w->by);
	w->m.config = &w->config;
	w->config.version = c->version;
	w->config.leader = c->leader.v;
	for (unsigned i = 0; i < c->follower_count; i++)
		w->followers[i] = c->followers[i].v;
	w->config.followers = w->followers;
	w->config.n_followers = c->follower_count;
	w->config.learner = c->learner.v;
	w->config.growing = c->growing;
	w->config.by = &w->by;
	w->by.node = c->by.node.v;
	w->by.boot = c->by.boot;
	w->by.counter = c->by.counter;
	w->config.loss = c->loss;
	put_former(w, c);
	w->config.resumed = w->resumed_list;
	for (unsigned i = 0; i < RESUMPTIONS_MAX && c->resumed[i].version != 0; i++)
		w->resumed_list[w->config.n_resumed++] =
			put_pos(&w->resumed[i],
				(struct log_pos){ c->resumed[i].seq, c->resumed[i].version });
}

static void put_append(struct parts *w, const struct replica_message *m)
{
	assert(m->count <= REPLICA_WINDOW_ENTRIES);
	tm__peer_append__init(&w->append);
	w->m.what_case = TM__PEER_MESSAGE__WHAT_APPEND;
	w->m.append = &w->append;
	w->append.prev = put_pos(&w->prev, m->prev);
	w->append.committed = m->committed.v;
	w->append.last = m->last.v;
	w->append.n_entries = m->count;
	w->append.entries = w->list;
	for (size_t i = 0; i < m->count; i++) {
		struct log_entry *e = m->entries[i];

		tm__peer_entry__init(&w->entries[i]);
		w->entries[i].version = e->version;
		w->entries[i].bytes = (ProtobufCBinaryData){ e->bytes, e->at };
		w->list[i] = &w->entries[i];
	}
}

static void put_refuse(struct parts *w, const struct replica_message *m)
{
	tm__peer_refuse__init(&w->refuse);
	w->m.what_case = TM__PEER_MESSAGE__WHAT_REFUSE;
	w->m.refuse = &w->refuse;
	w->refuse.prev = put_pos(&w->prev, m->prev);
	w->refuse.end = put_pos(&w->end, m->end);
	w->refuse.committed = m->committed.v;
}

static void put_what(struct parts *w, const struct replica_message *m)
{
	switch (m->kind) {
	case MESSAGE_APPEND: put_append(w, m); return;
	case MESSAGE_REFUSE: put_refuse(w, m); return;
	case MESSAGE_ACK:
		tm__peer_ack__init(&w->ack);
		w->m.what_case = TM__PEER_MESSAGE__WHAT_ACK;
		w->m.ack = &w->ack;
		w->ack.verified = m->verified.v;
		w->ack.end = m->end.seq.v;
		return;
	case MESSAGE_TELL:
		tm__peer_tell__init(&w->tell);
		w->m.what_case = TM__PEER_MESSAGE__WHAT_TELL;
		w->m.tell = &w->tell;
		w->tell.helpless = m->helpless;
		w->tell.compared = m->prev.seq.v;
		w->tell.nearest = m->prev.seq.v != 0 ? put_pos(&w->end, m->end) : NULL;
		return;
	case MESSAGE_OFFER:
		tm__peer_offer__init(&w->offer);
		w->m.what_case = TM__PEER_MESSAGE__WHAT_OFFER;
		w->m.offer = &w->offer;
		return;
	case MESSAGE_REQUEST:
		tm__peer_request__init(&w->request);
		w->m.what_case = TM__PEER_MESSAGE__WHAT_REQUEST;
		w->m.request = &w->request;
		w->request.transfer = m->transfer;
		return;
	}
}

void replica_wire_put(const struct replica_message *m, partition_id p, struct buf *out)
{
	struct parts w;

	tm__peer_message__init(&w.m);
	w.m.partition = p.v;
	w.m.from = m->from.v;
	w.m.to = m->to.v;
	w.m.damaged = m->damaged;
	put_config(&w, &m->config);
	put_what(&w, m);
	encode_buf(out, &w.m.base);
}

/* ---- in ---- */

/* Each node has one part in it. */
static bool makes_sense(const struct configuration *c)
{
	if (c->version == 0 || c->leader.v == 0 || c->learner.v == c->leader.v)
		return false;
	for (unsigned i = 0; i < c->follower_count; i++) {
		uint32_t v = c->followers[i].v;

		if (v == 0 || v == c->leader.v || v == c->learner.v)
			return false;
		for (unsigned k = 0; k < i; k++)
			if (v == c->followers[k].v)
				return false;
	}
	return true;
}

static bool get_config(const Tm__PeerConfiguration *c, struct configuration *ret)
{
	if (c == NULL || c->n_followers > FOLLOWERS_MAX)
		return false;
	*ret = (struct configuration){
		.version = c->version,
		.leader = { c->leader },
		.follower_count = (unsigned)c->n_followers,
		.learner = { c->learner },
		.growing = c->growing != 0,
		.loss = c->loss,
	};
	for (size_t i = 0; i < c->n_followers; i++)
		ret->followers[i] = (node_id){ c->followers[i] };
	if (c->by != NULL)
		ret->by = (struct swap_id){ { c->by->node }, c->by->boot, c->by->counter };
	for (size_t i = 0; i < c->n_former; i++)
		configuration_add_former(ret, (struct former_member){ { c->former[i]->node },
								      c->former[i]->version });
	for (size_t i = 0; i < c->n_resumed && i < RESUMPTIONS_MAX; i++) {
		const Tm__PeerPosition *at = c->resumed[i];

		if (at->seq > REPLICA_SEQ_MAX || at->version > c->version)
			return false;
		ret->resumed[i] = (struct resumption){ { at->seq }, at->version };
	}
	return makes_sense(ret);
}

static bool get_seq(uint64_t v, log_seq *ret)
{
	ret->v = v;
	return v <= REPLICA_SEQ_MAX;
}

static bool get_pos(const Tm__PeerPosition *p, struct log_pos *ret)
{
	if (p == NULL)
		return false;
	ret->version = p->version;
	return get_seq(p->seq, &ret->seq);
}

static bool get_entries(const Tm__PeerAppend *m, struct arena *a, struct replica_wire *ret)
{
	struct replica_message *r = &ret->message;

	if (m->n_entries > REPLICA_WINDOW_ENTRIES)
		return false;
	ret->entries = arena_alloc(a, (m->n_entries + 1) * sizeof(struct log_entry *));
	r->entries = ret->entries;
	for (size_t i = 0; i < m->n_entries; i++) {
		const Tm__PeerEntry *e = m->entries[i];
		log_seq seq = { r->prev.seq.v + i + 1 };

		if (e->bytes.len > LOG_ENTRY_MAX_BYTES || e->bytes.len == 0)
			return false;
		ret->entries[r->count++] = log_entry_new(ret->partition, seq, e->version,
							 span_of(e->bytes.data, e->bytes.len));
	}
	return true;
}

static bool get_append(const Tm__PeerAppend *m, struct arena *a, struct replica_wire *ret)
{
	struct replica_message *r = &ret->message;

	r->kind = MESSAGE_APPEND;
	return get_pos(m->prev, &r->prev) && get_seq(m->committed, &r->committed) &&
	       get_seq(m->last, &r->last) && get_entries(m, a, ret);
}

static bool get_refuse(const Tm__PeerRefuse *m, struct replica_message *r)
{
	r->kind = MESSAGE_REFUSE;
	return get_pos(m->prev, &r->prev) && get_pos(m->end, &r->end) &&
	       get_seq(m->committed, &r->committed);
}

static bool get_what(const Tm__PeerMessage *m, struct arena *a, struct replica_wire *ret)
{
	struct replica_message *r = &ret->message;

	switch (m->what_case) {
	case TM__PEER_MESSAGE__WHAT_APPEND: return get_append(m->append, a, ret);
	case TM__PEER_MESSAGE__WHAT_REFUSE: return get_refuse(m->refuse, r);
	case TM__PEER_MESSAGE__WHAT_ACK:
		r->kind = MESSAGE_ACK;
		return get_seq(m->ack->verified, &r->verified) && get_seq(m->ack->end, &r->end.seq);
	case TM__PEER_MESSAGE__WHAT_TELL:
		r->kind = MESSAGE_TELL;
		r->helpless = m->tell->helpless;
		return get_seq(m->tell->compared, &r->prev.seq) &&
		       (r->prev.seq.v == 0 || get_pos(m->tell->nearest, &r->end));
	case TM__PEER_MESSAGE__WHAT_OFFER: r->kind = MESSAGE_OFFER; return true;
	case TM__PEER_MESSAGE__WHAT_REQUEST:
		r->kind = MESSAGE_REQUEST;
		r->transfer = m->request->transfer;
		return true;
	case TM__PEER_MESSAGE__WHAT__NOT_SET:
	case _TM__PEER_MESSAGE__WHAT__CASE_IS_INT_SIZE: break;
	}
	return false;
}

int replica_wire_get(struct span in, struct arena *a, struct replica_wire *ret)
{
	struct replica_wire w = { 0 };
	Tm__PeerMessage *m;

	if (in.bytes > TRANSPORT_CONTROL_FRAME_MAX_BYTES)
		return ERR_BAD_INPUT;
	m = decode_arena(&tm__peer_message__descriptor, a, in);
	if (m == NULL || m->partition > UINT16_MAX || m->from == 0 || m->to == 0)
		return ERR_BAD_INPUT;
	w.partition.v = (uint16_t)m->partition;
	w.message.from.v = m->from;
	w.message.to.v = m->to;
	w.message.damaged = m->damaged;
	if (!get_config(m->config, &w.message.config) || !get_what(m, a, &w)) {
		replica_wire_release(&w);
		return ERR_BAD_INPUT;
	}
	*ret = w;
	return OK;
}

void replica_wire_release(struct replica_wire *w)
{
	while (w->message.count > 0)
		log_entry_unref(&w->entries[--w->message.count]);
}
