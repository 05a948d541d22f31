/* scrub_record.c: the known damage and the progress of the pass. The file DIR/scrub holds both as
 * JSON (SC2). Without a valid file, the scrubber starts over and finds the damage again. */
#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/base/file.h"
#include "storage/base/hex.h"
#include "storage/base/logfmt.h"
#include "storage/bodies/kv_bulk.h"
#include "storage/scrub/scrub_private.h"

#include <stdio.h>
#include <stdlib.h>

const char *scrub_area_name(enum scrub_area area)
{
	static const char *const names[] = { "state", "bulk", "log", "words", ".", "" };

	return names[area];
}

/* ---- the list of damage ---- */

/* Returns the length of the list if the damage is not in it. The caller holds the lock. */
static guint damage_index(const struct scrubber *s, const struct damage *d)
{
	guint i = 0;

	for (; i < s->damage->len; i++) {
		const struct damage *known = &g_array_index(s->damage, struct damage, i);

		if (known->area == d->area &&
		    (d->area == SCRUB_BULK ? span_eq(span_of(known->key, known->key_bytes),
						     span_of(d->key, d->key_bytes))
					   : strcmp(known->file, d->file) == 0))
			break;
	}
	return i;
}

/* The caller holds the lock. */
static size_t count_in_area(const struct scrubber *s, enum scrub_area area)
{
	size_t count = 0;

	for (guint i = 0; i < s->damage->len; i++)
		count += g_array_index(s->damage, struct damage, i).area == area;
	return count;
}

/* The caller holds the lock. */
static void publish_damage(struct scrubber *s)
{
	kv_bulk_set_doubt(s->o.db->state_kv, count_in_area(s, SCRUB_STATE) > 0);
	atomic_fetch_add(&s->changes, 1);
}

bool scrub_damage_add(struct scrubber *s, struct damage d)
{
	d.since = clock_real_seconds();
	pthread_mutex_lock(&s->lock);
	guint known = damage_index(s, &d);
	bool is_new = known == s->damage->len;
	guint unnamed = damage_index(s, &(struct damage){ .area = d.area });

	if (!is_new && d.file[0] != '\0') /* a read does not know the file of a chunk */
		memcpy(g_array_index(s->damage, struct damage, known).file, d.file, sizeof(d.file));
	if (is_new && d.area != SCRUB_BULK && unnamed < s->damage->len) {
		/* It is probably what an earlier read has met. */
		memcpy(g_array_index(s->damage, struct damage, unnamed).file, d.file,
		       sizeof(d.file));
		s->dirty = true;
		is_new = false;
	}
	bool fits = !is_new || count_in_area(s, d.area) < SCRUB_DAMAGE_MAX;

	if (!fits) {
		s->has_gaps = true;
		is_new = false;
	}
	if (is_new) {
		g_array_append_val(s->damage, d);
		s->dirty = s->attempts[d.area].has_new_damage = true;
		atomic_fetch_add(&s->found, 1);
		publish_damage(s);
		atomic_store(&s->has_news, true);
		pthread_cond_broadcast(&s->changed);
	}
	pthread_mutex_unlock(&s->lock);
	if (is_new)
		log_error("damaged data found", LOG_STR("directory", scrub_area_name(d.area)),
			  d.file[0] == '\0' ? LOG_END : LOG_STR("file", d.file));
	return fits;
}

void scrub_damage_forget(struct scrubber *s, const struct damage *d)
{
	pthread_mutex_lock(&s->lock);
	guint i = damage_index(s, d);

	if (i < s->damage->len)
		g_array_remove_index(s->damage, i);
	s->dirty = true;
	s->repaired_ms = clock_boot_ms();
	publish_damage(s);
	pthread_mutex_unlock(&s->lock);
	if (d->area == SCRUB_STATE || d->area == SCRUB_BULK)
		atomic_fetch_add(&s->repairs, 1);
}

void scrub_damage_remove(struct scrubber *s, const struct damage *d)
{
	scrub_damage_forget(s, d);
	atomic_fetch_add(&s->repaired, 1);
	log_info("damaged data repaired", LOG_STR("directory", scrub_area_name(d->area)),
		 d->file[0] == '\0' ? LOG_END : LOG_STR("file", d->file));
}

void scrub_note_gap(struct scrubber *s)
{
	pthread_mutex_lock(&s->lock);
	s->has_gaps = true;
	pthread_mutex_unlock(&s->lock);
}

bool scrub_suspects(void *scrubber, guid body)
{
	enum { BODY_ID_OFFSET = KEY_GENERATION_BYTES + 1 };
	struct scrubber *s = scrubber;

	pthread_mutex_lock(&s->lock);
	bool suspects = s->damage->len >= SCRUB_DAMAGE_MAX;

	for (guint i = 0; !suspects && i < s->damage->len; i++) {
		const struct damage *d = &g_array_index(s->damage, struct damage, i);

		suspects = d->area == SCRUB_STATE ||
			   (d->area == SCRUB_BULK &&
			    memcmp(d->key + BODY_ID_OFFSET, body.b, sizeof(body.b)) == 0);
	}
	pthread_mutex_unlock(&s->lock);
	return suspects;
}

GArray *scrub_damage_in(struct scrubber *s, enum scrub_area area)
{
	GArray *found = g_array_new(FALSE, FALSE, sizeof(struct damage));

	pthread_mutex_lock(&s->lock);
	for (guint i = 0; i < s->damage->len; i++)
		if (g_array_index(s->damage, struct damage, i).area == area)
			g_array_append_vals(found, &g_array_index(s->damage, struct damage, i), 1);
	pthread_mutex_unlock(&s->lock);
	return found;
}

size_t scrub_damage_count(struct scrubber *s, enum scrub_area area)
{
	pthread_mutex_lock(&s->lock);
	size_t count = count_in_area(s, area);
	pthread_mutex_unlock(&s->lock);
	return count;
}

/* ---- the file ---- */

static json_t *key_to_json(const uint8_t *key, size_t bytes)
{
	char text[2 * SCRUB_KEY_BYTES + 1] = "";

	hex_write(text, key, bytes);
	return json_string(text);
}

static size_t key_from_text(const char *text, uint8_t ret[static SCRUB_KEY_BYTES])
{
	size_t n = 0;

	for (; n < SCRUB_KEY_BYTES && hex_digit(text[0]) >= 0 && hex_digit(text[1]) >= 0; text += 2)
		ret[n++] = (uint8_t)(hex_digit(text[0]) * 16 + hex_digit(text[1]));
	return n;
}

/* Returns SCRUB_AREAS for an unknown name. */
static enum scrub_area area_from_name(const char *name)
{
	enum scrub_area area = 0;

	while (area < SCRUB_AREAS && strcmp(scrub_area_name(area), name) != 0)
		area++;
	return area;
}

/* The caller holds the lock. */
static json_t *damage_to_json(const struct scrubber *s, bool for_report)
{
	json_t *list = json_array();

	for (guint i = 0; i < s->damage->len; i++) {
		const struct damage *d = &g_array_index(s->damage, struct damage, i);
		json_t *one = json_pack("{s:s,s:s,s:I}", "directory", scrub_area_name(d->area),
					"file", d->file, "since", (json_int_t)d->since);

		if (!for_report)
			(void)json_object_set_new(one, "key", key_to_json(d->key, d->key_bytes));
		else if (s->attempts[d->area].obstacle != NULL)
			(void)json_object_set_new(one, "obstacle",
						  json_string(s->attempts[d->area].obstacle));
		(void)json_array_append_new(list, one);
	}
	return list;
}

void scrub_record_save(struct scrubber *s)
{
	const struct scrub_cursor *c = &s->cursor;
	char path[PATH_MAX];

	pthread_mutex_lock(&s->lock);
	json_t *record = json_pack(
		"{s:I,s:I,s:I,s:b,s:b,s:{s:s,s:I,s:I,s:o,s:I},s:o}", "created",
		(json_int_t)s->created, "started", (json_int_t)s->started, "finished",
		(json_int_t)s->finished, "requested", s->on_request, "gaps", s->has_gaps, "cursor",
		"directory", scrub_area_name(c->area), "file", (json_int_t)c->file, "last_file",
		(json_int_t)c->last_file, "key", key_to_json(c->key, c->key_bytes), "bytes",
		(json_int_t)c->bytes, "damage", damage_to_json(s, false));
	s->dirty = false;
	pthread_mutex_unlock(&s->lock);
	char *text = json_dumps(record, JSON_INDENT(1));

	(void)snprintf(path, sizeof(path), "%s/scrub", s->dir);
	if (text != NULL)
		(void)file_replace(path, text, strlen(text)); /* a later save tries again */
	s->saved_ms = clock_boot_ms();
	free(text);
	json_decref(record);
}

static void damage_from_json(struct scrubber *s, json_t *one)
{
	const char *area, *file, *key;
	struct damage d = { 0 };
	json_int_t since;

	if (json_unpack(one, "{s:s,s:s,s:s,s:I}", "directory", &area, "file", &file, "key", &key,
			"since", &since) != 0)
		return;
	d.area = area_from_name(area);
	d.key_bytes = key_from_text(key, d.key);
	d.since = since;
	g_strlcpy(d.file, file, sizeof(d.file));
	if (d.area < SCRUB_AREAS && (d.area != SCRUB_BULK || d.key_bytes > 0))
		g_array_append_val(s->damage, d);
}

void scrub_record_load(struct scrubber *s)
{
	json_int_t created, started, finished, file, last_file, bytes;
	const char *area, *key;
	int requested, gaps;
	char path[PATH_MAX];
	json_t *damage;

	(void)snprintf(path, sizeof(path), "%s/scrub", s->dir);
	json_t *record = json_load_file(path, 0, NULL);

	s->cursor.area = SCRUB_AREAS;
	s->created = clock_real_seconds();
	if (json_unpack(record, "{s:I,s:I,s:I,s:b,s:b,s:{s:s,s:I,s:I,s:s,s:I},s:o}", "created",
			&created, "started", &started, "finished", &finished, "requested",
			&requested, "gaps", &gaps, "cursor", "directory", &area, "file", &file,
			"last_file", &last_file, "key", &key, "bytes", &bytes, "damage",
			&damage) == 0) {
		s->created = created;
		s->started = started;
		s->finished = finished;
		s->on_request = requested;
		s->has_gaps = gaps;
		s->cursor = (struct scrub_cursor){ .area = area_from_name(area),
						   .file = (uint64_t)file,
						   .last_file = (uint64_t)last_file,
						   .bytes = (uint64_t)bytes };
		s->cursor.key_bytes = key_from_text(key, s->cursor.key);
		for (size_t i = 0; i < json_array_size(damage); i++)
			damage_from_json(s, json_array_get(damage, i));
		s->is_complete = finished > 0 && !gaps;
	}
	publish_damage(s);
	json_decref(record);
}

/* ---- reports ---- */

struct scrub_progress scrub_progress_locked(const struct scrubber *s)
{
	int64_t period = (int64_t)(s->limits.period_ms / 1000);

	return (struct scrub_progress){
		.now = clock_real_seconds(),
		.started = s->started,
		.due = s->limits.period_ms > 0 ? MAX(s->finished, s->created) + period : 0,
		.total_bytes = s->total_bytes,
		.verified_bytes = s->cursor.bytes,
	};
}

json_t *scrubber_report(struct scrubber *s)
{
	pthread_mutex_lock(&s->lock);
	const char *state = atomic_load(&s->rebuilding)    ? "rebuilding"
			    : s->cursor.area < SCRUB_AREAS ? "verifying"
							   : "idle";
	json_t *report = json_pack(
		"{s:I,s:s,s:b,s:I,s:I,s:I,s:I,s:I,s:I,s:I,s:o,s:I,s:o,s:I,s:b}", "node",
		(json_int_t)s->o.db->identity.node, "state", state, "requested", s->on_request,
		"period", (json_int_t)(s->limits.period_ms / 1000), "started",
		(json_int_t)s->started, "finished", (json_int_t)s->finished, "verified",
		(json_int_t)s->cursor.bytes, "total", (json_int_t)s->total_bytes, "found",
		(json_int_t)atomic_load(&s->found), "repaired",
		(json_int_t)atomic_load(&s->repaired), "damage", damage_to_json(s, true),
		"affected_count", (json_int_t)s->affected_count, "affected",
		json_deep_copy(s->affected), "stopped",
		(json_int_t)atomic_load(s->o.stopped_partitions), "complete", s->is_complete);
	pthread_mutex_unlock(&s->lock);
	return report;
}

void scrubber_figures(struct scrubber *s, struct scrub_figures *ret)
{
	*ret = (struct scrub_figures){ .verified_bytes = atomic_load(&s->verified_bytes),
				       .found = atomic_load(&s->found),
				       .repaired = atomic_load(&s->repaired) };
	pthread_mutex_lock(&s->lock);
	const struct scrub_progress pass = scrub_progress_locked(s);

	ret->damaged = s->damage->len;
	ret->affected_messages = s->affected_count;
	ret->finished = s->finished;
	ret->due = pass.due;
	ret->is_behind = s->cursor.area < SCRUB_AREAS && !s->on_request &&
			 scrub_pace_is_behind(&s->limits, &pass, s->effort);
	pthread_mutex_unlock(&s->lock);
}
