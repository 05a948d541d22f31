#include "replication/transport/heartbeat_state.h"

#include "storage/base/bisect.h"
#include "storage/base/err.h"
#include "storage/base/mem.h"

#include <assert.h>

enum { FLAG_STOPPED = 1, FLAG_LEAVING = 2, FLAG_FULL = 4, FLAG_SCARCE = 8 };
enum { LANE_REPORT_SHIFT = 4, LANE_REPORT_MASK = (1 << HEARTBEAT_LANE_REPORT_BITS) - 1 };
enum { FLAG_SIEVE = 1 << (LANE_REPORT_SHIFT + HEARTBEAT_LANE_REPORT_BITS) };
enum {
	FLAG_LINKS = FLAG_SIEVE << 1,
	FLAG_SETTLED = FLAG_SIEVE << 2,
	FLAG_OUTCAST = FLAG_SIEVE << 3
};
enum { SLOW_FLAG_ASIDE = 1, SLOW_FLAG_COMPLETE = 2, SLOW_STATE_SHIFT = 2 };
enum { FLAG_ITEM_STOPPED = 1, FLAG_ITEM_GONE = 2 };

/* ---- lists ---- */

void heartbeat_list_put(struct heartbeat_list *l, struct heartbeat_item item)
{
	assert(l->count == 0 || l->items[l->count - 1].partition.v < item.partition.v);
	if (l->count == l->capacity) {
		l->capacity = l->capacity == 0 ? 16 : 2 * l->capacity;
		l->items = mem_resize(l->items, l->capacity, sizeof(*l->items));
	}
	l->items[l->count++] = item;
}

void heartbeat_list_free(struct heartbeat_list *l)
{
	free(l->items);
	*l = (struct heartbeat_list){ 0 };
}

/* ---- on the wire ---- */

static void put_item(struct buf *out, const struct heartbeat_item *i, uint64_t *before)
{
	buf_put_varint(out, i->partition.v - *before);
	buf_put_varint(out, i->version);
	buf_put_varint(out, (i->stopped ? FLAG_ITEM_STOPPED : 0) | (i->gone ? FLAG_ITEM_GONE : 0));
	*before = i->partition.v;
}

static void put_links(struct buf *out, const struct link_report *r)
{
	assert(r->suspects.count <= LINK_SUSPECTS_MAX);
	buf_put_varint(out, r->state);
	buf_put_varint(out, r->penalty);
	buf_put_varint(out, r->suspects.count);
	for (unsigned i = 0; i < r->suspects.count; i++)
		buf_put_varint(out, r->suspects.nodes[i].v);
}

static void put_slow(struct buf *out, const struct slow_report *r)
{
	buf_put_varint(out, (unsigned)r->state << SLOW_STATE_SHIFT |
				    (r->is_aside ? SLOW_FLAG_ASIDE : 0) |
				    (r->is_complete ? SLOW_FLAG_COMPLETE : 0));
	for (enum delay_kind kind = 0; kind < DELAY_KINDS; kind++)
		buf_put_varint(out, r->delays_ms[kind]);
}

static void put_channel(struct buf *out, const struct heartbeat_frame *f, size_t lane,
			unsigned channel)
{
	buf_put_varint(out, f->opened[lane][channel]);
	if (f->has_links)
		buf_put_varint(out, f->large[lane][channel]);
}

static void put_opened(struct buf *out, const struct heartbeat_frame *f)
{
	bool has_more = false;

	for (size_t i = 0; i < HEARTBEAT_LANES; i++) {
		put_channel(out, f, i, 0);
		has_more = has_more || f->more_channels[i] > 0;
	}
	for (size_t i = 0; has_more && i < HEARTBEAT_LANES; i++) {
		buf_put_varint(out, f->more_channels[i]);
		for (unsigned k = 1; k <= f->more_channels[i]; k++)
			put_channel(out, f, i, k);
	}
}

bool heartbeat_frame_put(const struct heartbeat_frame *f, size_t room, struct buf *out)
{
	size_t begin = out->bytes;
	uint64_t before = 0;
	unsigned flags = (f->stopped ? FLAG_STOPPED : 0) | (f->leaving ? FLAG_LEAVING : 0) |
			 (f->full ? FLAG_FULL : 0) | (f->scarce ? FLAG_SCARCE : 0) |
			 f->lane_report << LANE_REPORT_SHIFT | (f->has_sieve ? FLAG_SIEVE : 0) |
			 (f->has_links ? FLAG_LINKS : 0) |
			 (f->links.is_settled ? FLAG_SETTLED : 0) |
			 (f->links.is_outcast ? FLAG_OUTCAST : 0);

	assert(f->lane_report <= LANE_REPORT_MASK);
	buf_putc(out, (char)f->kind);
	buf_put_varint(out, f->number);
	buf_put_varint(out, flags);
	if (f->has_links)
		put_links(out, &f->links);
	if (f->has_links && f->kind == HEARTBEAT_BEAT)
		put_slow(out, &f->slow);
	buf_put_varint(out, f->list.count);
	for (size_t i = 0; i < f->list.count; i++)
		put_item(out, &f->list.items[i], &before);
	if (f->has_opened)
		put_opened(out, f);
	else if (f->time != 0)
		put_opened(out, &(struct heartbeat_frame){ .has_links = f->has_links,
							   .opened[0][0] = (uint64_t)f->time });
	return out->bytes - begin <= room;
}

static bool get_item(const uint8_t **at, const uint8_t *end, uint64_t *before, bool first,
		     struct heartbeat_item *ret)
{
	uint64_t step, flags;

	if (!varint_get(at, end, &step) || !varint_get(at, end, &ret->version) ||
	    !varint_get(at, end, &flags))
		return false;
	if (step > UINT16_MAX - *before || (step == 0 && !first))
		return false;
	*before += step;
	ret->partition.v = (uint16_t)*before;
	ret->stopped = (flags & FLAG_ITEM_STOPPED) != 0; /* others are for later versions */
	ret->gone = (flags & FLAG_ITEM_GONE) != 0;
	return true;
}

static bool get_list(const uint8_t **at, const uint8_t *end, uint64_t count,
		     struct heartbeat_list *ret)
{
	uint64_t before = 0;

	for (uint64_t i = 0; i < count; i++) {
		struct heartbeat_item item;
		if (!get_item(at, end, &before, i == 0, &item))
			return false;
		heartbeat_list_put(ret, item);
	}
	return true;
}

static bool get_links(const uint8_t **at, const uint8_t *end, uint64_t flags,
		      struct heartbeat_frame *ret)
{
	uint64_t state, penalty, count, node;

	ret->has_links = (flags & FLAG_LINKS) != 0;
	if (!ret->has_links)
		return true;
	if (!varint_get(at, end, &state) || !varint_get(at, end, &penalty) ||
	    !varint_get(at, end, &count) || state > LINK_SEVERED || penalty > HEARTBEAT_PEERS_MAX ||
	    count > LINK_SUSPECTS_MAX)
		return false;
	ret->links = (struct link_report){ .state = (enum link_state)state,
					   .penalty = (unsigned)penalty,
					   .is_settled = (flags & FLAG_SETTLED) != 0,
					   .is_outcast = (flags & FLAG_OUTCAST) != 0,
					   .suspects.count = (unsigned)count };
	for (unsigned i = 0; i < count; i++) {
		if (!varint_get(at, end, &node) || node > UINT32_MAX)
			return false;
		ret->links.suspects.nodes[i].v = (uint32_t)node;
	}
	return true;
}

static bool get_slow(const uint8_t **at, const uint8_t *end, struct heartbeat_frame *ret)
{
	uint64_t flags, delay_ms;

	if (!ret->has_links || ret->kind != HEARTBEAT_BEAT)
		return true;
	if (!varint_get(at, end, &flags) || flags >> SLOW_STATE_SHIFT > SLOW_STARVED)
		return false;
	ret->slow = (struct slow_report){ .state = (enum slow_state)(flags >> SLOW_STATE_SHIFT),
					  .is_aside = (flags & SLOW_FLAG_ASIDE) != 0,
					  .is_complete = (flags & SLOW_FLAG_COMPLETE) != 0 };
	for (enum delay_kind kind = 0; kind < DELAY_KINDS; kind++) {
		if (!varint_get(at, end, &delay_ms) || delay_ms > UINT32_MAX)
			return false;
		ret->slow.delays_ms[kind] = (uint32_t)delay_ms;
	}
	return true;
}

static bool get_channel(const uint8_t **at, const uint8_t *end, size_t lane, unsigned channel,
			struct heartbeat_frame *ret)
{
	return varint_get(at, end, &ret->opened[lane][channel]) &&
	       (!ret->has_links || varint_get(at, end, &ret->large[lane][channel]));
}

static bool get_opened(const uint8_t **at, const uint8_t *end, struct heartbeat_frame *ret)
{
	ret->has_opened = *at < end;
	for (size_t i = 0; ret->has_opened && i < HEARTBEAT_LANES; i++)
		if (!get_channel(at, end, i, 0, ret))
			return false;
	for (size_t i = 0; *at < end && i < HEARTBEAT_LANES; i++) {
		uint64_t more;

		if (!varint_get(at, end, &more) || more >= TRANSPORT_CHANNELS_MAX)
			return false;
		ret->more_channels[i] = (unsigned)more;
		for (unsigned k = 1; k <= more; k++)
			if (!get_channel(at, end, i, k, ret))
				return false;
	}
	return true; /* what follows is for later versions */
}

int heartbeat_frame_get(struct span in, struct heartbeat_frame *ret)
{
	const uint8_t *at = (const uint8_t *)in.at, *end = at + in.bytes;
	struct heartbeat_frame f = { 0 };
	uint64_t flags, count;

	if (in.bytes == 0 || (at[0] != HEARTBEAT_BEAT && at[0] != HEARTBEAT_ANSWER))
		return ERR_BAD_INPUT;
	f.kind = (enum heartbeat_kind) * at++;
	if (!varint_get(&at, end, &f.number) || !varint_get(&at, end, &flags) ||
	    !get_links(&at, end, flags, &f) || !get_slow(&at, end, &f) ||
	    !varint_get(&at, end, &count) || !get_list(&at, end, count, &f.list) ||
	    !get_opened(&at, end, &f)) {
		heartbeat_list_free(&f.list);
		return ERR_BAD_INPUT;
	}
	f.time = f.kind == HEARTBEAT_ANSWER ? (int64_t)f.opened[0][0] : 0;
	f.stopped = (flags & FLAG_STOPPED) != 0;
	f.leaving = (flags & FLAG_LEAVING) != 0;
	f.full = (flags & FLAG_FULL) != 0;
	f.scarce = (flags & FLAG_SCARCE) != 0;
	f.has_sieve = (flags & FLAG_SIEVE) != 0;
	f.lane_report = flags >> LANE_REPORT_SHIFT & LANE_REPORT_MASK;
	*ret = f;
	return OK;
}

/* ---- one peer ---- */

void heartbeat_state_init(struct heartbeat_state *s, uint64_t now_ms)
{
	*s = (struct heartbeat_state){ .restart_ms = now_ms };
}

void heartbeat_state_free(struct heartbeat_state *s)
{
	free(s->excepted);
	*s = (struct heartbeat_state){ 0 };
}

void heartbeat_state_restarted(struct heartbeat_state *s, uint64_t now_ms)
{
	uint64_t number = s->number; /* goes on: an answer names one beat of our incarnation */

	heartbeat_state_free(s);
	s->number = number;
	s->answered = number; /* what the former incarnation answers does not count any more */
	s->restart_ms = now_ms;
}

uint64_t heartbeat_state_send(struct heartbeat_state *s, uint64_t now_ms)
{
	s->number++;
	s->sent_ms[s->number % HEARTBEAT_RECENT_BEATS] = now_ms;
	return s->number;
}

static const struct heartbeat_exception *find_exception(const struct heartbeat_state *s,
							partition_id p)
{
	struct bisect b = bisect_all(s->excepted_count);

	while (bisect_next(&b))
		bisect_go(&b, s->excepted[b.at].partition.v < p.v);
	bool found = b.lo < s->excepted_count && s->excepted[b.lo].partition.v == p.v;
	return found ? &s->excepted[b.lo] : NULL;
}

uint64_t heartbeat_state_counted(const struct heartbeat_state *s, partition_id p)
{
	const struct heartbeat_exception *e = find_exception(s, p);

	return e == NULL ? s->answered_ms : e->counted_ms;
}

/* HB2: for what is excepted now, what counted before goes on to count. */
static void take_exceptions(struct heartbeat_state *s, const struct heartbeat_list *l)
{
	struct heartbeat_exception *fresh = mem_zalloc(l->count, sizeof(*fresh));

	for (size_t i = 0; i < l->count; i++)
		fresh[i] = (struct heartbeat_exception){
			.partition = l->items[i].partition,
			.counted_ms = heartbeat_state_counted(s, l->items[i].partition),
		};
	free(s->excepted);
	s->excepted = fresh;
	s->excepted_count = l->count;
}

bool heartbeat_state_answer(struct heartbeat_state *s, const struct heartbeat_frame *f,
			    uint64_t now_ms)
{
	s->heard_ms = now_ms;
	if (f->number <= s->answered || f->number > s->number ||
	    s->number - f->number >= HEARTBEAT_RECENT_BEATS)
		return false;
	bool is_first = s->answered_ms == 0;

	take_exceptions(s, &f->list);
	s->answered = f->number;
	s->answered_ms = s->sent_ms[f->number % HEARTBEAT_RECENT_BEATS]; /* HB1 */
	s->round_trip_ms = now_ms - s->answered_ms;
	s->best_round_trip_ms += f->number % HEARTBEAT_RECENT_BEATS == 0;
	if (is_first || s->round_trip_ms < s->best_round_trip_ms)
		s->best_round_trip_ms = s->round_trip_ms;
	return true;
}

bool heartbeat_state_beat(struct heartbeat_state *s, const struct heartbeat_frame *f,
			  uint64_t now_ms)
{
	s->heard_ms = now_ms;
	if (f->number <= s->beat)
		return false;
	s->beat = f->number;
	s->stopped = f->stopped;
	s->leaving = f->leaving;
	s->full = f->full;
	s->scarce = f->scarce;
	return true;
}

void heartbeat_state_clear(struct heartbeat_state *s, uint64_t now_ms)
{
	s->restart_ms = now_ms;
}

uint64_t heartbeat_state_silent_since(const struct heartbeat_state *s)
{
	return s->heard_ms > s->restart_ms ? s->heard_ms : s->restart_ms;
}

uint64_t heartbeat_state_unheard_since(const struct heartbeat_state *s)
{
	return s->answered_ms > s->restart_ms ? s->answered_ms : s->restart_ms;
}

/* ---- our own ticks ---- */

bool heartbeat_tick(struct heartbeat_tick *t, uint64_t now_ms)
{
	bool late = t->due_ms != 0 && now_ms > t->due_ms + HEARTBEAT_LATE_MILLISECONDS;

	t->due_ms += HEARTBEAT_MILLISECONDS;
	if (t->due_ms <= now_ms)
		t->due_ms = now_ms + HEARTBEAT_MILLISECONDS; /* nothing is made up for */
	return late;
}
