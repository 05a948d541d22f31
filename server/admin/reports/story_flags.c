/* story_flags.c: adds flag changes to a story. The history keeps them apart from other events, with
 * a time but without a log entry, and joins those that one client made within a short time. */
#include "server/admin/reports/admin_json.h"
#include "server/admin/reports/story_private.h"

/* Returns the position of the step for this event, or the number of steps if there is none. */
static guint position_of(const GArray *steps, const json_t *event)
{
	guint at = 0;

	while (at < steps->len && story_step_at(steps, at)->event != event)
		at++;
	return at;
}

/* The time alone is not enough, because a joined event can span several stays in one folder. */
void story_insert_flagging(GArray *steps, const struct story_stay *stay, const json_t *event,
			   bool is_counted)
{
	struct story_step step = story_step_of(event, "flagged");
	json_int_t until = admin_json_number(event, "until"),
		   changes = admin_json_number(event, "changes");
	guint first = position_of(steps, stay->entry), last = position_of(steps, stay->exit),
	      at = 0;

	step.until = until > step.when ? until : 0;
	step.changes = is_counted && changes > 1 ? changes : 0;
	if (first < last) {
		step.when = MAX(step.when, story_step_at(steps, first)->when);
		at = first + 1;
	}
	while (at < last && story_step_at(steps, at)->when <= step.when)
		at++;
	g_array_insert_val(steps, at, step);
}

/* With `some`, the event may not concern all its UIDs, so it is no evidence of a message. */
static void take_flagging(struct story *s, const json_t *e)
{
	json_int_t folder = admin_json_number(e, "folder");
	bool is_vague = json_object_get(e, "some") != NULL;
	GArray *uids = story_uids(s, e, "uids");

	for (guint i = 0; i < uids->len && story_spend(s, STORY_WORK_LOOKUP); i++) {
		uint32_t uid = g_array_index(uids, uint32_t, i);
		struct story_mail *m = story_mail_at(s, folder, uid);

		if (m == NULL && is_vague)
			continue;
		if (m == NULL)
			m = story_add_old_mail(s, folder, uid);
		story_insert_flagging(m->steps, story_find_stay(s, folder, uid), e,
				      is_vague || uids->len == 1);
		(void)story_spend(s, STORY_WORK_STEP + m->steps->len);
	}
	g_array_unref(uids);
}

static gint compare_modseqs(gconstpointer a, gconstpointer b)
{
	json_int_t x = admin_json_number(*(json_t *const *)a, "modseq"),
		   y = admin_json_number(*(json_t *const *)b, "modseq");

	return (x > y) - (x < y);
}

void story_add_flaggings(struct story *s)
{
	GPtrArray *all = g_ptr_array_new();
	json_t *e;
	size_t i;

	json_array_foreach (json_object_get(s->history, "flags"), i, e) {
		json_int_t when = admin_json_number(e, "when");

		if (s->since == 0 || (when < s->since && !s->is_truncated))
			s->since = when;
		g_ptr_array_add(all, e);
	}
	g_ptr_array_sort(all, compare_modseqs);
	for (guint k = 0; k < all->len && story_spend(s, STORY_WORK_LOOKUP); k++)
		take_flagging(s, all->pdata[k]);
	g_ptr_array_unref(all);
}
