#include "server/jobs/quota_warning.h"

#include "server/config/config.h"
#include "server/jobs/server_mail.h"
#include "storage/base/account_filter.h"
#include "storage/base/limits.h"
#include "storage/base/logfmt.h"
#include "storage/base/metrics.h"

#include <assert.h>
#include <glib.h>
#include <stdlib.h>

/* After the variables are replaced. Even in quoted-printable, the message fits one op. */
enum { SUBJECT_MAX_BYTES = 1000, TEXT_MAX_BYTES = 16 * 1000 };

static const char default_subject[] = "Your mailbox is {percent}% full";
static const char default_text[] =
	"Your mailbox {account} has reached {percent}% of its quota ({used} of {limit}).\n"
	"\n"
	"A full mailbox cannot receive new mail. Please delete messages that you\n"
	"no longer need, and empty the Trash folder.\n";

/* In the arena of its ask. */
struct warning {
	struct front *front;
	struct sweep *sweep; /* NULL if a change has triggered the warning */
	const char *name;
	uint32_t percent;
};

/* Returns the highest threshold that is due, or 0. */
static uint32_t due_percent(const struct config *c, const struct notice *n)
{
	uint32_t due = 0;

	for (size_t i = 0; i < c->quota_warnings.percent.count; i++) {
		uint32_t percent = (uint32_t)strtoul(c->quota_warnings.percent.at[i], NULL, 10);

		if (percent > n->warned && percent <= n->level.percent)
			due = MAX(due, percent);
	}
	return due;
}

/* ---- the message ---- */

static void replace_amount(GString *text, const char *variable, enum quota_resource r,
			   uint64_t amount)
{
	static const char *const units[] = { "B", "KB", "MB", "GB", "TB" };
	double scaled = (double)amount;
	size_t unit = 0;

	for (; r == QUOTA_BYTES && scaled >= 1024 && unit + 1 < G_N_ELEMENTS(units); unit++)
		scaled /= 1024;
	char *value = r == QUOTA_BYTES
			      ? g_strdup_printf("%.*f %s", unit == 0 ? 0 : 1, scaled, units[unit])
			      : g_strdup_printf("%" G_GUINT64_FORMAT, amount);

	(void)g_string_replace(text, variable, value, 0);
	g_free(value);
}

/* Returns the text for g_free(). The name is inserted last, because it may contain braces. */
static char *expand(const char *template, const struct notice *n, uint32_t percent,
		    size_t max_bytes)
{
	GString *text = g_string_new(template);

	replace_amount(text, "{percent}", QUOTA_MESSAGES, percent);
	replace_amount(text, "{used}", n->level.resource, n->level.used);
	replace_amount(text, "{limit}", n->level.resource, n->level.limit);
	(void)g_string_replace(text, "{account}", n->name, 0);
	char *valid = g_utf8_make_valid(text->str, (gssize)MIN(text->len, max_bytes));

	(void)g_string_free(text, TRUE);
	return valid;
}

/* Returns NULL if the message cannot be stored. */
static Tm__Append *warning_op(struct front *f, struct ask *a, const struct notice *n,
			      uint32_t percent)
{
	const struct config *c = front_config(f);
	const char *own_subject = c->quota_warnings.subject, *own_text = c->quota_warnings.text;
	char *subject = expand(own_subject != NULL ? own_subject : default_subject, n, percent,
			       SUBJECT_MAX_BYTES);
	char *text = expand(own_text != NULL ? own_text : default_text, n, percent, TEXT_MAX_BYTES);
	const struct server_mail m = { .from = c->quota_warnings.from,
				       .subject = g_strstrip(subject),
				       .text = text,
				       .rule = "the quota warning rule" };
	Tm__Append *op = server_mail_op(f, a, n, &m);

	g_free(text);
	g_free(subject);
	return op;
}

/* ---- the op ---- */

static struct counter *quota_warning_counter(struct metrics *m)
{
	return metrics_counter(m, "tidemark_quota_warnings_total", NULL,
			       "Quota warnings that were delivered to accounts.");
}

static void on_stored(void *data, struct ask *a, const Tm__OpResult *r)
{
	const struct warning *w = data;

	if (r->outcome == TM__OUTCOME__DONE) {
		counter_add(quota_warning_counter(front_options(w->front)->metrics), 1);
		log_info("quota warning delivered", LOG_STR("account", w->name),
			 LOG_U64("percent", w->percent));
	}
	if (w->sweep != NULL)
		sweep_on_op(w->sweep, a, r);
}

/* Returns false if no op was sent. */
static bool send_warning(struct warning like, struct ask *a, const struct notice *n)
{
	struct arena *arena = ask_arena(a);

	assert(like.percent > 0);
	Tm__Append *op = warning_op(like.front, a, n, like.percent);

	if (op == NULL)
		return false;
	struct warning *w = arena_alloc(arena, sizeof(*w));

	*w = like;
	w->name = arena_strdup(arena, span_str(n->name));
	op->quota_warning = w->percent;
	ask_send_op(a, on_stored, w);
	return true;
}

void quota_warning_send(struct front *f, const struct notice *n)
{
	const struct warning w = { .front = f, .percent = due_percent(front_config(f), n) };

	assert(n->kind == NOTICE_QUOTA);
	if (w.percent == 0 || !router_knows(front_router(f), FEATURE_WARNINGS))
		return;
	struct ask *a = ask_new(front_loop(f));

	if (!send_warning(w, a, n))
		ask_drop(&a);
}

/* ---- the sweep ---- */

static bool has_thresholds(void *front, unsigned partition)
{
	(void)partition;
	return front_config(front)->quota_warnings.percent.count > 0;
}

static void list_all(const struct front *f, Tm__ListAccounts *l)
{
	(void)f;
	(void)l;
}

static void check_account(void *front, struct sweep *s, struct ask *a, const Tm__ListedAccount *one)
{
	const struct quota limits = quota_of_row(one->limits);
	struct notice n = { .kind = NOTICE_QUOTA,
			    .account = one->name,
			    .name = listed_account_name(one),
			    .account_id = { one->id } };

	if (one->usage != NULL) {
		n.level = quota_level_of(&limits, one->usage->bytes, one->usage->messages);
		n.warned = one->usage->warned;
	}
	const struct warning w = { .front = front,
				   .sweep = s,
				   .percent = due_percent(front_config(front), &n) };

	if (w.percent == 0 || !send_warning(w, a, &n))
		sweep_next(s, a);
}

static const struct sweep_kind kind = {
	.seconds = QUOTA_SWEEP_SECONDS,
	.needs = FEATURE_WARNINGS,
	.said = "overdue quota warnings delivered",
	.counted = "accounts",
	.wants = has_thresholds,
	.list = list_all,
	.account = check_account,
};

struct sweep *quota_sweep_new(struct front *f, unsigned seconds)
{
	(void)quota_warning_counter(front_options(f)->metrics); /* so that it starts at 0 */
	return sweep_new(f, &kind, seconds, f);
}
