/* story_flags.c: adds flag changes to a story. The history keeps them apart from other events, with
 * a time but without a log entry, and joins those that one client made within a short time. */
#include "server/admin/reports/admin_json.h"
#include "server/admin/reports/story_private.h"

static bool brings_into(const struct story_step *step, json_int_t folder)
{
	return step->to == folder || (step->folder == folder && story_step_is(step, "came"));
}

static bool takes_from(const struct story_step *step, json_int_t folder)
{
	return step->folder == folder &&
	       (story_step_is(step, "moved") || story_step_is(step, "deleted") ||
		story_step_is(step, "removed") || story_step_is(step, "folder-deleted"));
}

void story_insert_flagging(GArray *steps, const json_t *event, bool is_counted)
{
	struct story_step step = story_step_of(event, "flagged");
	json_int_t until = admin_json_number(event, "until"),
		   changes = admin_json_number(event, "changes"), came = 0;
	guint at = 0;

	step.until = until > step.when ? until : 0;
	step.changes = is_counted && changes > 1 ? changes : 0;
	for (guint i = 0; i < steps->len; i++)
		if (brings_into(story_step_at(steps, i), step.folder))
			came = MAX(came, story_step_at(steps, i)->when);
	if (step.when < came && came <= step.until)
		step.when = came;
	for (; at < steps->len; at++) {
		const struct story_step *other = story_step_at(steps, at);

		if (other->when > step.when ||
		    (other->when == step.when && takes_from(other, step.folder)))
			break;
	}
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
		story_insert_flagging(m->steps, e, is_vague || uids->len == 1);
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
