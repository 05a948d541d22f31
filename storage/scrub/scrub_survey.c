/* scrub_survey.c: names what damage has made unreadable on this node, when a repair has failed. */
#include "storage/base/err.h"
#include "storage/base/logfmt.h"
#include "storage/bodies/kv_bulk.h"
#include "storage/scrub/body_survey.h"
#include "storage/scrub/scrub_private.h"

enum { LOGGED_MAX = 20 };

static void log_affected(const json_t *one)
{
	const char *account = json_string_value(json_object_get(one, "account"));
	const char *mailbox = json_string_value(json_object_get(one, "mailbox"));
	uint64_t uid = (uint64_t)json_integer_value(json_object_get(one, "uid"));
	partition_id p = { (uint16_t)json_integer_value(json_object_get(one, "partition")) };

	log_error("stored mail is unreadable", LOG_PARTITION(p),
		  account == NULL ? LOG_END : LOG_STR("account", account),
		  mailbox == NULL ? LOG_END : LOG_STR("mailbox", mailbox),
		  uid == 0 ? LOG_END : LOG_U64("uid", uid),
		  LOG_STR("hint", "run `tidemark scrub` to find a backup that has it"));
}

static enum survey_depth depth_for_damage(void *scrubber, guid body)
{
	return scrub_suspects(scrubber, body) ? SURVEY_READ : SURVEY_SKIP;
}

int scrub_survey(struct scrubber *s)
{
	const struct body_survey survey = { .state = s->o.db->state_kv,
					    .store = s->o.db->store,
					    .pacer = scrub_pacer(s),
					    .depth = depth_for_damage,
					    .data = s,
					    .listed_max = SCRUB_AFFECTED_MAX };
	bool has_state = scrub_damage_count(s, SCRUB_STATE) > 0;
	json_t *affected = NULL;
	uint64_t count = 0;

	if (has_state)
		kv_bulk_drop_cache(s->o.db->state_kv);
	if (has_state || scrub_damage_count(s, SCRUB_BULK) > 0) {
		int rc = body_survey_run(&survey, &affected, &count);

		if (rc < 0)
			return rc;
	} else {
		affected = json_array();
	}
	if (!json_equal(affected, s->affected))
		for (size_t i = 0; i < MIN(json_array_size(affected), LOGGED_MAX); i++)
			log_affected(json_array_get(affected, i));
	pthread_mutex_lock(&s->lock);
	json_decref(s->affected);
	s->affected = affected;
	s->affected_count = count;
	pthread_mutex_unlock(&s->lock);
	return OK;
}
