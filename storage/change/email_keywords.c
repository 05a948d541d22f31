#include "storage/change/email_keywords.h"

#include "storage/change/own.h"

#include <assert.h>

struct email_flags {
	uint32_t of_any, of_all; /* system flags that one message has, and that all have */
	GHashTable *keywords;    /* a set of lowercase names, which it owns */
};

static void add_messages(struct email_flags *flags, const struct mailbox_pages *pages,
			 ProtobufCBinaryData encoded)
{
	struct uidset uids = { 0 };
	const struct page_entry *message;
	struct pages_walk walk;

	(void)uidset_decode(span_of(encoded.data, encoded.len), COPY_MESSAGES_MAX, &uids);
	pages_walk_start(pages, &uids, &walk);
	while ((message = pages_walk_next(&walk)) != NULL) {
		struct flag_set set = pages_flags(pages, message);

		flags->of_any |= set.system;
		flags->of_all &= set.system;
		for (uint32_t i = 0; i < set.count; i++) {
			struct span name = keywords_name(pages->keywords, set.keywords[i]);

			(void)g_hash_table_add(flags->keywords,
					       g_ascii_strdown(name.at, (gssize)name.bytes));
		}
	}
	uidset_free(&uids);
}

static void add_keyword(struct arena *a, Tm__StoreFlags *store, const char *name)
{
	store->keywords = arena_more(a, store->keywords, store->n_keywords, sizeof(char *));
	store->keywords[store->n_keywords++] = arena_strdup(a, span_str(name));
}

/* Consumes flags->keywords. */
static void subtract(struct arena *a, struct email_flags *flags, const Tm__KeywordsUpdate *update,
		     Tm__StoreFlags *add, Tm__StoreFlags *remove)
{
	uint32_t system = (flags->of_any & ~(uint32_t)FLAG_SEEN) | (flags->of_all & FLAG_SEEN);
	GHashTableIter it;
	gpointer name;

	tm__store_flags__init(add);
	tm__store_flags__init(remove);
	add->mode = TM__STORE_MODE__ADD;
	remove->mode = TM__STORE_MODE__REMOVE;
	add->system = update->add_system & ~system;
	remove->system = system & (update->replace ? ~update->add_system : update->remove_system);
	for (size_t i = 0; i < update->n_add; i++)
		if (!g_hash_table_remove(flags->keywords, update->add[i]))
			add_keyword(a, add, update->add[i]);
	for (size_t i = 0; i < update->n_remove; i++)
		if (g_hash_table_remove(flags->keywords, update->remove[i]))
			add_keyword(a, remove, update->remove[i]);
	g_hash_table_iter_init(&it, flags->keywords);
	while (update->replace && g_hash_table_iter_next(&it, &name, NULL))
		add_keyword(a, remove, name);
}

enum evaluated eval_keywords_difference(struct evaluation *e, const struct account *a,
					const Tm__KeywordsUpdate *update, Tm__StoreFlags *ret_add,
					Tm__StoreFlags *ret_remove)
{
	struct email_flags flags = { 0, FLAG_SYSTEM_ALL,
				     g_hash_table_new_full(g_str_hash, g_str_equal, g_free, NULL) };
	enum evaluated rc = EVALUATED;

	for (size_t i = 0; i < update->n_messages && rc == EVALUATED; i++) {
		struct mailbox *m =
			account_mailbox(a, (mailbox_id){ update->messages[i]->mailbox });
		struct own_state *own = NULL;

		assert(m != NULL && m->loaded);
		rc = eval_own(e, m, false, &own);
		if (rc == EVALUATED)
			add_messages(&flags, own_pages(own, mailbox_now(m)),
				     update->messages[i]->uids);
	}
	if (rc == EVALUATED)
		subtract(e->arena, &flags, update, ret_add, ret_remove);
	g_hash_table_destroy(flags.keywords);
	return rc;
}
