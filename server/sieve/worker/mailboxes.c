#include "server/sieve/worker/mailboxes.h"

#include "server/sieve/worker/dovecot.h"
#include "server/sieve/worker/run.h"
#include "storage/base/flag_bits.h"
#include "storage/base/mem.h"

#include <array.h>
#include <index-storage.h>
#include <mail-index.h>
#include <mail-namespace.h>
#include <mail-storage-hooks.h>
#include <mail-user.h>
#include <mailbox-list-private.h>

/* One message on its way into a mailbox. */
struct saving {
	struct mail_save_context context; /* first: the library's view of it */
	Tm__SieveStore *store;            /* NULL: nothing was stored yet */
};

static struct mailboxes_owner *owner_of(const struct mailbox *box)
{
	return box->storage->callback_context;
}

static struct saving *saving_of(struct mail_save_context *c)
{
	return (struct saving *)c;
}

/* ---- what there is ---- */

static bool exists(struct mailbox *box)
{
	struct mailboxes_owner *o = owner_of(box);
	const char *use;
	bool there = o->exists(o->data, box->vname, &use);

	if (use[0] != '\0')
		dovecot_set_special_use(box, use);
	return there;
}

static int tell_existence(struct mailbox *box, bool auto_boxes, enum mailbox_existence *ret)
{
	(void)auto_boxes;
	*ret = exists(box) ? MAILBOX_EXISTENCE_SELECT : MAILBOX_EXISTENCE_NONE;
	return 0;
}

static int open_box(struct mailbox *box)
{
	if (exists(box))
		return index_storage_mailbox_open(box, FALSE); /* an index in memory */
	mail_storage_set_error(box->storage, MAIL_ERROR_NOTFOUND,
			       T_MAIL_ERR_MAILBOX_NOT_FOUND(box->vname));
	return -1;
}

static int create_box(struct mailbox *box, const struct mailbox_update *update, bool directory)
{
	struct mailboxes_owner *o = owner_of(box);

	(void)update;
	(void)directory;
	o->created(o->data, box->vname);
	return 0;
}

static int set_subscribed(struct mailbox *box, bool set)
{
	(void)box;
	(void)set;
	return 0;
}

static struct mailbox_sync_context *sync_init(struct mailbox *box, enum mailbox_sync_flags flags)
{
	return index_mailbox_sync_init(box, flags, FALSE);
}

/* ---- storing ---- */

static struct mail_save_context *save_alloc(struct mailbox_transaction_context *t)
{
	if (t->save_ctx == NULL) {
		struct saving *s = i_new(struct saving, 1);
		s->context.transaction = t;
		t->save_ctx = &s->context;
	}
	return t->save_ctx;
}

static void drop_store(struct saving *s)
{
	if (s->store != NULL)
		tm__sieve_store__free_unpacked(s->store, NULL);
	s->store = NULL;
}

static uint32_t system_flags(enum mail_flags flags)
{
	return ((flags & MAIL_SEEN) != 0 ? FLAG_SEEN : 0u) |
	       ((flags & MAIL_ANSWERED) != 0 ? FLAG_ANSWERED : 0u) |
	       ((flags & MAIL_FLAGGED) != 0 ? FLAG_FLAGGED : 0u) |
	       ((flags & MAIL_DELETED) != 0 ? FLAG_DELETED : 0u) |
	       ((flags & MAIL_DRAFT) != 0 ? FLAG_DRAFT : 0u);
}

static void put_keywords(Tm__SieveStore *s, struct mailbox *box, const struct mail_keywords *k)
{
	const ARRAY_TYPE(keywords) *names = mail_index_get_keywords(box->index);

	if (k == NULL || k->count == 0)
		return;
	s->keywords = mem_zalloc(k->count, sizeof(*s->keywords));
	for (unsigned i = 0; i < k->count; i++)
		s->keywords[s->n_keywords++] = mem_strdup(*array_idx(names, k->idx[i]));
}

static int copy_in(struct mail_save_context *c, struct mail *m)
{
	struct mailbox *box = c->transaction->box;
	struct mailboxes_owner *o = owner_of(box);
	struct saving *s = saving_of(c);
	uint32_t text = 0;
	int rc = 0;

	drop_store(s);
	if (o->text(o->data, m, &text)) {
		s->store = mem_alloc(sizeof(*s->store));
		tm__sieve_store__init(s->store);
		s->store->mailbox = mem_strdup(box->vname);
		s->store->system = system_flags(c->data.flags);
		s->store->text = text;
		put_keywords(s->store, box, c->data.keywords);
	} else {
		mail_storage_set_error(box->storage, MAIL_ERROR_TEMP, "the message is too large");
		rc = -1;
	}
	index_save_context_free(c);
	return rc;
}

static void save_cancel(struct mail_save_context *c)
{
	drop_store(saving_of(c));
	index_save_context_free(c);
}

static int commit_pre(struct mail_save_context *c)
{
	(void)c;
	return 0;
}

static void commit_post(struct mail_save_context *c, struct mail_index_transaction_commit_result *r)
{
	struct mailboxes_owner *o = owner_of(c->transaction->box);
	struct saving *s = saving_of(c);

	(void)r;
	if (s->store != NULL)
		o->stored(o->data, s->store);
	i_free(s);
}

static void roll_back(struct mail_save_context *c)
{
	struct saving *s = saving_of(c);

	drop_store(s);
	i_free(s);
}

/* ---- for what ----
 *
 * `fileinto :specialuse "\\Junk"` looks through all mailboxes for one that is for it. We list one for
 * each use, called so; the server knows which is meant. */

struct uses {
	struct mailbox_list_iterate_context context; /* first */
	struct mailbox_info info;
	size_t at;
};

static struct mailbox_list_iterate_context *uses_init(struct mailbox_list *list,
						      const char *const *patterns,
						      enum mailbox_list_iter_flags flags)
{
	struct uses *u = i_new(struct uses, 1);

	(void)patterns;
	u->context.list = list;
	u->context.flags = flags;
	return &u->context;
}

static const struct mailbox_info *uses_next(struct mailbox_list_iterate_context *c)
{
	static const char *const all[] = { "\\Archive", "\\Drafts", "\\Flagged", "\\Important",
					   "\\Junk",    "\\Sent",   "\\Trash" };
	struct uses *u = (struct uses *)c;

	if (u->at == sizeof(all) / sizeof(all[0]))
		return NULL;
	u->info = (struct mailbox_info){ .vname = all[u->at],
					 .special_use = all[u->at],
					 .ns = c->list->ns };
	u->at++;
	return &u->info;
}

static int uses_deinit(struct mailbox_list_iterate_context *c)
{
	i_free(c);
	return 0;
}

/* ---- the table ---- */

static void on_allocated(struct mailbox *box)
{
	struct mailbox_vfuncs *v = box->vlast;

	if (strcmp(box->storage->name, "maildir") != 0)
		return; /* the message itself stands in a mailbox, too */
	v->exists = tell_existence;
	v->open = open_box;
	v->close = index_storage_mailbox_close;
	v->free = index_storage_mailbox_free;
	v->create_box = create_box;
	v->set_subscribed = set_subscribed;
	v->sync_init = sync_init;
	v->save_alloc = save_alloc;
	v->save_cancel = save_cancel;
	v->copy = copy_in;
	v->transaction_save_commit_pre = commit_pre;
	v->transaction_save_commit_post = commit_post;
	v->transaction_save_rollback = roll_back;
}

void mailboxes_init(void)
{
	static const struct mail_storage_hooks hooks = { .mailbox_allocated = on_allocated };

	mail_storage_hooks_add_internal(&hooks);
}

void mailboxes_show(struct mail_user *user, struct mailboxes_owner *o)
{
	struct mail_storage_callbacks none = { 0 };

	for (struct mail_namespace *ns = user->namespaces; ns != NULL; ns = ns->next) {
		mail_storage_set_callbacks(mail_namespace_get_default_storage(ns), &none, o);
		ns->list->lock_refcount = 1; /* it never needs the file that locks it */
		/* "tmp" and "~joe" are names like others: there are no paths. */
		dovecot_prepare_namespace(ns);
		ns->list->v.iter_init = uses_init;
		ns->list->v.iter_next = uses_next;
		ns->list->v.iter_deinit = uses_deinit;
	}
}
