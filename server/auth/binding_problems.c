#include "server/auth/binding_problems.h"

#include "server/auth/auth_private.h"
#include "server/front/front.h"
#include "storage/base/clock.h"
#include "storage/base/log_limit.h"
#include "storage/base/logfmt.h"

#include <assert.h>
#include <pthread.h>

enum { PROBLEM_SLOTS = BINDING_PROBLEM_KINDS * BINDING_PROBLEMS_MAX };

struct binding_problems {
	pthread_mutex_t lock;
	struct log_limit log_limit;
	struct noted_problem {
		char *subject, *text; /* NULL: the slot is free */
		uint64_t us;
	} at[PROBLEM_SLOTS]; /* by kind */
};

struct binding_problems *binding_problems_new(void)
{
	struct binding_problems *p = g_new0(struct binding_problems, 1);

	pthread_mutex_init(&p->lock, NULL);
	return p;
}

static void forget_problem(struct noted_problem *n)
{
	g_free(n->subject);
	g_free(n->text);
	*n = (struct noted_problem){ 0 };
}

void binding_problems_free(struct binding_problems **p)
{
	if (*p == NULL)
		return;
	for (size_t i = 0; i < PROBLEM_SLOTS; i++)
		forget_problem(&(*p)->at[i]);
	pthread_mutex_destroy(&(*p)->lock);
	g_clear_pointer(p, g_free);
}

struct binding_problems *binding_problems_of(const struct front *f)
{
	return front_options(f)->auth->binding_problems;
}

/* Returns PROBLEM_SLOTS if the subject has no slot. */
static size_t slot_of_subject(const struct binding_problems *p, const char *subject)
{
	size_t i = 0;

	while (i < PROBLEM_SLOTS && g_strcmp0(p->at[i].subject, subject) != 0)
		i++;
	return i;
}

void binding_problems_note(struct binding_problems *p, enum binding_problem kind,
			   const char *subject, const char *text)
{
	struct noted_problem *slots = &p->at[(size_t)kind * BINDING_PROBLEMS_MAX], *oldest = slots;
	uint64_t left_out = 0;

	assert(kind < BINDING_PROBLEM_KINDS);
	pthread_mutex_lock(&p->lock);
	size_t earlier = slot_of_subject(p, subject);

	if (kind != BINDING_RESOLVED && earlier / BINDING_PROBLEMS_MAX != kind &&
	    log_limit_allows(&p->log_limit, clock_boot_ms(), &left_out))
		log_warn("the accounts and the LDAP directory disagree; see `tidemark status`",
			 LOG_STR("why", text), LOG_LEFT_OUT(left_out));
	if (earlier < PROBLEM_SLOTS)
		forget_problem(&p->at[earlier]);
	for (size_t i = 1; i < BINDING_PROBLEMS_MAX; i++)
		if (slots[i].us < oldest->us)
			oldest = &slots[i];
	forget_problem(oldest);
	*oldest = (struct noted_problem){ g_strdup(subject), g_strdup(text), clock_real_us() };
	pthread_mutex_unlock(&p->lock);
}

/* Such a flaw usually affects all entries, so one of them serves as an example. */
void binding_problems_note_entry(struct binding_problems *p, const struct user_entry *e)
{
	if (e->id[0] == '\0')
		binding_problems_note(p, BINDING_NO_ID, NO_ID_SUBJECT, e->name);
	if (e->hides_status)
		binding_problems_note(p, BINDING_HIDDEN_STATUS, HIDDEN_STATUS_SUBJECT, e->name);
}

void binding_problems_clear(struct binding_problems *p, const char *subject)
{
	pthread_mutex_lock(&p->lock);
	size_t slot = slot_of_subject(p, subject);

	pthread_mutex_unlock(&p->lock);
	if (slot < PROBLEM_SLOTS && slot / BINDING_PROBLEMS_MAX != BINDING_RESOLVED)
		binding_problems_note(p, BINDING_RESOLVED, subject, "");
}

void binding_problems_expire(struct binding_problems *p, uint64_t before_us)
{
	pthread_mutex_lock(&p->lock);
	for (size_t i = 0; i < PROBLEM_SLOTS; i++)
		if (i / BINDING_PROBLEMS_MAX != BINDING_RESOLVED && p->at[i].us < before_us)
			forget_problem(&p->at[i]);
	pthread_mutex_unlock(&p->lock);
}

bool binding_problems_has(struct binding_problems *p, enum binding_problem kind)
{
	bool has = false;

	pthread_mutex_lock(&p->lock);
	for (size_t i = 0; i < BINDING_PROBLEMS_MAX; i++)
		has = has || p->at[(size_t)kind * BINDING_PROBLEMS_MAX + i].subject != NULL;
	pthread_mutex_unlock(&p->lock);
	return has;
}

json_t *binding_problems_json(struct binding_problems *p)
{
	json_t *all = json_array();

	pthread_mutex_lock(&p->lock);
	for (size_t i = 0; i < PROBLEM_SLOTS; i++)
		if (p->at[i].subject != NULL)
			(void)json_array_append_new(
				all, json_pack("[i, s, I, s]", (int)(i / BINDING_PROBLEMS_MAX),
					       p->at[i].subject, (json_int_t)p->at[i].us,
					       p->at[i].text));
	pthread_mutex_unlock(&p->lock);
	return all;
}
