#include "server/jmap/push_states.h"

#include "server/jmap/noted_states.h"
#include "server/jmap/quota.h"
#include "server/jmap/share_watch.h"

#include <assert.h>
#include <glib.h>

struct push_states {
	struct push_states_owner owner;
	uint64_t account; /* 0: the next two are empty */
	/* A client that knows nothing and is never sent anything: its news are the states. */
	struct told_states current;
	struct share_watches *shares;

	struct noted_account noted; /* its name is in the arena of the ask */
	enum noted_part part;       /* that is being read */
	uint64_t listseq;           /* of the last overview, plus 1 */
	uint64_t noted_listseq;     /* likewise, as of which the noted states were read */
};

struct push_states *push_states_new(const struct push_states_owner *owner)
{
	struct push_states *s = g_new0(struct push_states, 1);

	s->owner = *owner;
	return s;
}

static void forget_account(struct push_states *s)
{
	share_watches_free(&s->shares);
	told_states_end(&s->current);
	*s = (struct push_states){ .owner = s->owner };
}

void push_states_free(struct push_states **s)
{
	if (*s != NULL)
		forget_account(*s);
	g_clear_pointer(s, g_free);
}

static void begin_account(struct push_states *s, uint64_t account)
{
	const struct push_states_owner *o = &s->owner;
	char id[JMAP_ID_BYTES];

	forget_account(s);
	s->account = account;
	told_states_begin(&s->current, jmap_account_id(o->front, o->account, account, id), "*",
			  span_str(TOLD_STATES_NONE));
	s->shares = share_watches_new(&(struct share_watcher){
		o->front, &s->current, o->data, o->share_changed, o->share_answered });
}

/* ---- reading ---- */

static void read_noted_part(struct push_states *s, struct ask *a, enum noted_part from);

static void on_noted_part(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct push_states *s = data;

	if (f->metadata == NULL || f->metadata->account != s->account) {
		s->owner.has_read(s->owner.data, a, TM__OUTCOME__UNAVAILABLE);
		return;
	}
	noted_states_take(&s->noted, &s->current, s->part, f->metadata);
	read_noted_part(s, a, s->part + 1);
}

static void read_noted_part(struct push_states *s, struct ask *a, enum noted_part from)
{
	for (s->part = from; s->part < NOTED_PARTS; s->part++) {
		Tm__Read *read = ask_read(a, s->owner.account, TM__READ__WHAT_METADATA);

		if (noted_states_ask(&s->noted, &s->current, s->part, ask_arena(a),
				     read->metadata)) {
			ask_send_read(a, on_noted_part, s);
			return;
		}
	}
	s->noted_listseq = s->listseq;
	s->owner.has_read(s->owner.data, a, TM__OUTCOME__DONE);
}

static void on_own_overview(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct push_states *s = data;
	const struct push_states_owner *o = &s->owner;

	if (f->outcome == TM__OUTCOME__NO_ACCOUNT)
		forget_account(s);
	if (f->overview == NULL) {
		o->has_read(o->data, a, f->outcome);
		return;
	}
	const char *name = f->current_name[0] != '\0' ? f->current_name : o->account;

	if (f->overview->account != s->account)
		begin_account(s, f->overview->account);
	told_states_take_mail(&s->current, s->current.own, f->state, f->overview->arrived, false);
	told_states_take(&s->current, "Quota", jmap_quota_state(f->quota));
	share_watches_look(s->shares, &(struct jmap_guest){ o->front, o->account, f->overview });
	s->listseq = f->overview->sharing->listseq + 1;
	s->noted = (struct noted_account){ front_config(o->front), o->capabilities, o->account,
					   arena_strdup(ask_arena(a), span_str(name)) };
	read_noted_part(s, a, s->noted_listseq == s->listseq ? NOTED_PARTS : NOTED_OBJECTS);
}

void push_states_read(struct push_states *s, struct ask *a)
{
	Tm__ReadOverview *what = ask_read(a, s->owner.account, TM__READ__WHAT_OVERVIEW)->overview;

	what->state = true;
	jmap_ask_sharing(what);
	ask_send_read(a, on_own_overview, s);
}

/* ---- the result ---- */

uint64_t push_states_account(const struct push_states *s)
{
	return s->account;
}

const struct told_states *push_states_current(const struct push_states *s)
{
	assert(s->account != 0);
	return &s->current;
}

bool push_states_watch_shares(const struct push_states *s)
{
	return s->shares != NULL && share_watches_count(s->shares) > 0;
}

bool push_states_are_partial(const struct push_states *s)
{
	return s->shares != NULL && share_watches_are_asking(s->shares);
}
