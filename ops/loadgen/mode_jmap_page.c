/* mode_jmap_page.c: the first page of a mailbox as a webmail asks for it: the newest mail of each
 * of 50 threads, and how many threads there are. An answer is read as JSON only if it differs from
 * the last one that was right. */
#include "ops/loadgen/jmap_marks.h"

#include <glib.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { PAGE = 50 };

struct pages {
	struct marks marks;
	unsigned mails[PAGE], count, total; /* what must come */
};

struct viewer {
	struct marker marker;
	bool is_changing;
	char calls[TEXT_MAX_BYTES];
	char *right; /* an answer */
};

/* ---- what is asked, and what must come ---- */

static void write_calls(const struct load *l, const struct jmap_account *a,
			char to[static TEXT_MAX_BYTES])
{
	int bytes = snprintf(
		to, TEXT_MAX_BYTES,
		"[\"Email/query\",{\"accountId\":\"%.255s\",\"filter\":{\"inMailbox\":"
		"\"%.63s\"},\"sort\":[{\"property\":\"receivedAt\",\"isAscending\":false}],"
		"\"collapseThreads\":true,\"calculateTotal\":true,\"limit\":%d},\"q\"]",
		a->id, a->mailbox_id, PAGE);

	if (l->mode == &mode_jmap_page_mails)
		(void)snprintf(
			to + bytes, TEXT_MAX_BYTES - (size_t)bytes,
			",[\"Email/get\",{\"accountId\":\"%s\",\"#ids\":{\"resultOf\":\"q\","
			"\"name\":\"Email/query\",\"path\":\"/ids\"},\"properties\":["
			"\"threadId\",\"mailboxIds\",\"keywords\",\"hasAttachment\",\"from\","
			"\"subject\",\"receivedAt\",\"size\",\"preview\"]},\"g\"]",
			a->id);
}

static void find_page(struct pages *p, unsigned messages)
{
	bool *has_come = bench_alloc(messages, sizeof(*has_come));

	for (unsigned n = messages; n-- > 0;) {
		if (has_come[jmap_thread_of(n)])
			continue;
		has_come[jmap_thread_of(n)] = true;
		if (p->total++ < PAGE)
			p->mails[p->count++] = n;
	}
	free(has_come);
}

static bool is_text(const json_t *j, const char *text)
{
	return g_strcmp0(json_string_value(j), text) == 0;
}

/* They may come in any order. */
static bool has_mail(const json_t *list, const struct jmap_account *a, unsigned n)
{
	char subject[64];

	jmap_subject_of(n, subject, sizeof(subject));
	for (size_t i = 0; i < json_array_size(list); i++) {
		const json_t *mail = json_array_get(list, i);

		if (is_text(json_object_get(mail, "id"), a->emails[n]))
			return is_text(json_object_get(mail, "subject"), subject) &&
			       json_string_length(json_object_get(mail, "preview")) > 0;
	}
	return false;
}

static bool is_page_right(const struct load *l, const struct jmap_account *a, const json_t *all)
{
	const struct pages *p = l->state;
	const json_t *found = jmap_response(all, 0, "Email/query");
	const json_t *ids = json_object_get(found, "ids");
	const json_t *list = json_object_get(jmap_response(all, 1, "Email/get"), "list");

	for (unsigned i = 0; i < p->count; i++)
		if (!is_text(json_array_get(ids, i), a->emails[p->mails[i]]) ||
		    (l->mode == &mode_jmap_page_mails && !has_mail(list, a, p->mails[i])))
			return false;
	return json_array_size(ids) == p->count &&
	       json_integer_value(json_object_get(found, "total")) == p->total;
}

static enum answer check(struct load *l, const struct jmap_account *a, const char *answer)
{
	json_t *all = json_loads(answer, 0, NULL);
	bool is_answered = jmap_response(all, 0, "Email/query") != NULL &&
			   jmap_response(all, 1, "error") == NULL;

	if (is_answered && !is_page_right(l, a, all))
		load_wrong(l, &l->wrong, "Email/query did not return the first page: %s", answer);
	json_decref(all);
	return is_answered ? ANSWER_COUNTS : ANSWER_NO;
}

/* ---- the run ---- */

/* The first page is asked for before anything else has read the mailbox. */
static void prepare(struct load *l)
{
	struct pages *p = l->state = bench_alloc(1, sizeof(*p));
	struct jmap_account *accounts = jmap_accounts_open(l);
	char calls[TEXT_MAX_BYTES];

	write_calls(l, accounts, calls);
	char *first = jmap_ask(l, accounts, calls, &l->first_us);

	marks_make(l, &p->marks, accounts);
	find_page(p, l->options->messages);
	if (check(l, accounts, first) == ANSWER_NO)
		bench_die("Email/query failed: %.300s", first);
	g_free(first);
	for (unsigned i = 0; i < l->options->clients; i++) {
		struct viewer *v = l->clients[i].state = bench_alloc(1, sizeof(*v));

		v->marker = marker_of_client(&l->clients[i], &p->marks);
		write_calls(l, v->marker.account, v->calls);
	}
}

static bool next(struct client *c)
{
	struct viewer *v = c->state;

	v->is_changing = c->load->mode == &mode_jmap_page_changed;
	if (v->is_changing)
		marker_post(&v->marker, c);
	else
		jmap_post(&c->wire, v->marker.account, v->calls);
	return true;
}

static enum answer answered(struct client *c, char *answer)
{
	struct viewer *v = c->state;

	if (v->is_changing) {
		if (!marker_answered(&v->marker, c, answer))
			return ANSWER_NO;
		v->is_changing = false;
		jmap_post(&c->wire, v->marker.account, v->calls);
		c->intended_us = now_us();
		return ANSWER_MORE;
	}
	if (v->right != NULL && strcmp(answer, v->right) == 0)
		return ANSWER_COUNTS;
	if (check(c->load, v->marker.account, answer) == ANSWER_NO)
		return ANSWER_NO;
	g_free(v->right);
	v->right = g_strdup(answer);
	return ANSWER_COUNTS;
}

static void verify(struct load *l)
{
	marks_verify(l, &((struct pages *)l->state)->marks);
}

static void release(struct load *l)
{
	struct pages *p = l->state;

	for (unsigned i = 0; i < l->options->clients; i++)
		g_free(((struct viewer *)l->clients[i].state)->right);
	marks_free(l, &p->marks);
	free(p);
}

#define PAGE_MODE(mode_name, mode_what) \
	{ \
		.name = (mode_name), .what = (mode_what), .wants = SPEAKS_JMAP | FEW_ACCOUNTS, \
		.prepare = prepare, .enter = jmap_enter, .next = next, .answered = answered, \
		.verify = verify, .free = release, \
	}

const struct mode mode_jmap_page =
	PAGE_MODE("jmap-page", "Email/query: the newest 50 threads of a mailbox, with the total");
const struct mode mode_jmap_page_mails = PAGE_MODE(
	"jmap-page-mails", "as jmap-page, plus Email/get of the properties that a list shows");
const struct mode mode_jmap_page_changed =
	PAGE_MODE("jmap-page-changed", "as jmap-page, with a change before each page");
