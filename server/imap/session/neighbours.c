#include "server/imap/session/neighbours.h"

#include "server/imap/session/metadata_news.h"
#include "server/imap/session/owners.h"
#include "server/imap/session/place.h"
#include "storage/base/limits.h"
#include "storage/base/names.h"

#include <glib.h>

struct neighbours {
	struct session *session;
	struct neighbour *first; /* by name */
	char **declined;         /* others' mailboxes that are not to be shown; by name */
	size_t declined_count;
	uint64_t listseq; /* of one's own account, when it said so */
};

/* ---- watching ---- */

static void on_changed(struct front_client *k, modseq newest)
{
	struct neighbour *n = (struct neighbour *)k;

	(void)newest;
	n->due = true;
	session_wake(n->all->session);
}

static const struct front_client_ops ops = { .mailbox_changed = on_changed };

/* True: only from now on. */
static bool watch(struct neighbour *n)
{
	struct session *s = n->all->session;

	if (n->watch.front != NULL || n->number == 0)
		return false;
	front_client_init(&n->watch, s->dialog.client.front, &ops, s->dialog.client.id);
	front_watch(&n->watch, n->account, session_asker(s, n->account),
		    account_as_watched((account_id){ n->number }), (modseq){ 0 });
	n->due = true;
	return true;
}

static struct neighbour *next_due(struct neighbours *n, struct neighbour *after,
				  const char *changed)
{
	if (after != NULL && watch(after))
		return after;
	for (struct neighbour *x = after == NULL ? n->first : after->next; x != NULL; x = x->next) {
		(void)watch(x);
		if (x->due || (changed != NULL && strcmp(x->account, changed) == 0))
			return x;
	}
	return NULL;
}

struct neighbour *neighbours_next(struct neighbours *n, struct neighbour *after,
				  const char *changed)
{
	struct neighbour *x = n == NULL ? NULL : next_due(n, after, changed);

	if (x != NULL)
		x->due = false; /* what comes from now on is news again */
	return x;
}

/* A leader of an older version does not say its number: it is asked each time. Who shares nothing
 * any more comes back with another list of one's own account. */
void neighbour_answered(struct neighbour *n, const Tm__ReadFrame *f)
{
	bool nothing = f->outcome == TM__OUTCOME__NO_MAILBOX ||
		       f->outcome == TM__OUTCOME__NO_ACCOUNT ||
		       f->outcome == TM__OUTCOME__NO_PERMISSION;

	if (f->metadata != NULL)
		(void)owners_learn(n->all->session, n->account, f->current_name);
	if (f->metadata != NULL && f->metadata->account != 0)
		n->number = f->metadata->account;
	n->due |= f->metadata != NULL && n->number == 0;
	if (f->outcome != TM__OUTCOME__DONE && !nothing)
		neighbour_again(n);
}

void neighbour_again(struct neighbour *n)
{
	n->due = true;
	if (n->watch.front != NULL)
		front_ask_again(&n->watch);
}

void neighbours_leave_loop(struct neighbours *n)
{
	for (struct neighbour *x = n == NULL ? NULL : n->first; x != NULL; x = x->next)
		front_client_done(&x->watch);
}

/* ---- names ---- */

struct span neighbour_full_name(const struct neighbour *n, const char *name, struct buf *out)
{
	const struct session *s = n->all->session;
	struct span full = place_full_name(s, n->account, name, out);
	const char *stored = place_with_key(s, full, &s->command->arena);

	return place_is_declined(n->all->declined, n->all->declined_count, span_str(stored))
		       ? (struct span){ 0 }
		       : full;
}

/* ---- who they are ---- */

bool neighbours_are_due(const struct session *s, const struct neighbours *n, uint64_t listseq)
{
	return place_sharing(s) && (n == NULL || n->listseq < listseq);
}

static void neighbour_free(struct neighbour *n)
{
	front_client_done(&n->watch);
	metadata_known_free(&n->metadata);
	g_free(n->account);
	g_free(n);
}

static struct neighbour *neighbour_new(struct neighbours *all, const char *account)
{
	struct neighbour *n = g_new0(struct neighbour, 1);

	n->all = all;
	n->account = g_strdup(account);
	n->due = true;
	return n;
}

/* Both are by name: who stays keeps what is known of him. */
static void take_owners(struct neighbours *n, char *const *owners, size_t count)
{
	struct neighbour **at = &n->first;

	for (size_t i = 0; i < count; i++) {
		while (*at != NULL && strcmp((*at)->account, owners[i]) < 0) {
			struct neighbour *gone = *at;

			*at = gone->next;
			neighbour_free(gone);
		}
		if (*at == NULL || strcmp((*at)->account, owners[i]) != 0) {
			struct neighbour *new = neighbour_new(n, owners[i]);

			new->next = *at;
			*at = new;
		}
		(*at)->due |= (*at)->number == 0;
		at = &(*at)->next;
	}
	while (*at != NULL) {
		struct neighbour *gone = *at;

		*at = gone->next;
		neighbour_free(gone);
	}
}

/* Several identifiers may lead to the same owner. */
static size_t sort_owners(char **owners, size_t count, const char *oneself)
{
	size_t n = 0;

	names_sort(owners, count);
	for (size_t i = 0; i < count && n < NOTIFY_ACCOUNTS_MAX; i++)
		if (strcmp(owners[i], oneself) != 0 &&
		    (n == 0 || strcmp(owners[n - 1], owners[i]) != 0))
			owners[n++] = owners[i];
	return n;
}

void neighbours_take(struct session *s, struct neighbours **all, const Tm__MailboxList *own)
{
	char **owners = g_new(char *, own->n_owners + 1);
	struct neighbours *n = *all;

	if (n == NULL) {
		n = *all = g_new0(struct neighbours, 1);
		n->session = s;
	}
	if (own->n_owners > 0)
		memcpy(owners, own->owners, own->n_owners * sizeof(*owners));
	take_owners(n, owners, sort_owners(owners, own->n_owners, s->dialog.who.account));
	g_free(owners);
	g_strfreev(n->declined);
	n->declined = names_copy(own->declined, own->n_declined);
	n->declined_count = own->n_declined;
	n->listseq = own->listseq;
}

void neighbours_free(struct neighbours **all)
{
	struct neighbours *n = *all;

	if (n == NULL)
		return;
	*all = NULL;
	take_owners(n, NULL, 0);
	g_strfreev(n->declined);
	g_free(n);
}
