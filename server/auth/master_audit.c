#include "server/auth/master_audit.h"

#include "server/directory/domain_find.h"
#include "server/front/ask.h"
#include "server/front/audit_backlog.h"
#include "server/front/front.h"
#include "storage/base/audit_id.h"
#include "storage/base/clock.h"
#include "storage/base/logfmt.h"

#include <xxhash.h>

enum { PERIOD_SECONDS = 3600 };

/* In the arena of its ask. */
struct master_login {
	_Atomic uint64_t *slot;
	struct audit_backlog *backlog;
	Tm__AuditEntry entry;
};

static void on_login_recorded(void *data, struct ask *a, const Tm__OpResult *result)
{
	struct master_login *l = data;

	(void)a;
	audit_backlog_remove(l->backlog);
	if (result->outcome == TM__OUTCOME__DONE)
		return;
	atomic_store(l->slot, 0);
	log_warn("the audit log may lack an entry", LOG_STR("by", l->entry.by),
		 LOG_STR("entry", l->entry.text));
}

static char *move_to_arena(struct arena *a, char *text)
{
	char *copy = arena_strdup(a, span_str(text));

	g_free(text);
	return copy;
}

void master_audit_note(struct master_audit *m, const struct auth_peer *peer, const char *master,
		       const char *key, const char *name, account_id id)
{
	static char role[] = "master user";
	const char *const parts[] = { master, key, peer->service, peer->address };
	uint64_t hash = XXH64(&id.v, sizeof(id.v), (uint64_t)clock_real_seconds() / PERIOD_SECONDS);

	for (size_t i = 0; i < G_N_ELEMENTS(parts); i++)
		hash = XXH64(parts[i], strlen(parts[i]), hash);
	_Atomic uint64_t *slot = &m->recorded[hash % MASTER_AUDIT_SLOTS];

	if (!router_knows(front_router(peer->front), FEATURE_AUDIT) ||
	    atomic_exchange(slot, hash) == hash)
		return;
	struct ask *a = ask_new(front_loop(peer->front));
	struct arena *arena = ask_arena(a);
	struct master_login *l = arena_alloc(arena, sizeof(*l));
	Tm__Op *op = ask_op(a, key, TM__OP__WHAT_NOTE_AUDIT);
	char *domain = domain_of_address(arena, name);

	*l = (struct master_login){ slot, front_options(peer->front)->audits,
				    TM__AUDIT_ENTRY__INIT };
	audit_backlog_add(l->backlog);
	l->entry.id = audit_id_generate(clock_real_us());
	l->entry.kind = TM__AUDIT_ENTRY__KIND__READING;
	l->entry.by = move_to_arena(arena, g_strconcat("account:", master, NULL));
	l->entry.role = role;
	l->entry.address = arena_strdup(arena, span_str(peer->address));
	l->entry.account = arena_strdup(arena, span_str(name));
	if (domain != NULL)
		l->entry.domain = domain;
	l->entry.text =
		move_to_arena(arena, g_strdup_printf("logged in to %s by %s", name, peer->service));
	op->account_id = id.v;
	op->note_audit->entry = &l->entry;
	ask_send_op(a, on_login_recorded, l);
}
