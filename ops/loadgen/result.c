#include "ops/loadgen/result.h"

#include <jansson.h>
#include <stdio.h>
#include <string.h>

static void set_int(json_t *j, const char *name, uint64_t value)
{
	(void)json_object_set_new(j, name, json_integer((json_int_t)value));
}

static void set_real(json_t *j, const char *name, double value)
{
	(void)json_object_set_new(j, name, json_real(value));
}

static void set_latencies(json_t *j, const struct histogram *h)
{
	set_int(j, "p50_us", histogram_quantile(h, 0.5));
	set_int(j, "p95_us", histogram_quantile(h, 0.95));
	set_int(j, "p99_us", histogram_quantile(h, 0.99));
	set_int(j, "max_us", h->max);
}

static void set_options(json_t *j, const struct load *l)
{
	const struct load_options *o = l->options;

	(void)json_object_set_new(j, "mode", json_string(l->mode->name));
	set_int(j, "clients", o->active > 0 ? o->active : o->clients);
	set_int(j, "threads", o->threads);
	set_int(j, "messages", o->messages);
	if (l->mode == &mode_flags_mixed || o->active > 0)
		set_int(j, "mailboxes", o->mailboxes);
	if (l->mode == &mode_changedsince || l->mode == &mode_qresync)
		set_int(j, "changes", o->changes);
	if (l->mode == &mode_jobs)
		set_int(j, "batch", o->batch);
	set_int(j, "accounts", o->accounts * o->accounts_apart);
	set_int(j, "size_min", o->size_min);
	set_int(j, "size_max", o->size_max);
	if (o->rate > 0)
		set_real(j, "rate", o->rate);
	(void)json_object_set_new(j, "loop", json_string(o->rate > 0 ? "open" : "closed"));
	(void)json_object_set_new(j, "tls", json_boolean(o->tls));
}

static void set_kinds(json_t *j, const struct load *l, const struct tally *t)
{
	json_t *kinds = json_object();

	for (unsigned i = 0; i < KINDS_MAX && l->mode->kinds[i] != NULL; i++) {
		json_t *k = json_object();

		set_int(k, "count", t->latencies[i].count);
		set_latencies(k, &t->latencies[i]);
		(void)json_object_set_new(kinds, l->mode->kinds[i], k);
	}
	(void)json_object_set_new(j, "kinds", kinds);
}

static void set_opening(json_t *j, const struct load *l, const struct tally *t)
{
	json_t *o = json_object();
	double seconds = (double)(t->last_open_us - t->first_open_us) / 1e6;

	set_real(o, "seconds", seconds);
	set_real(o, "per_second", (double)l->options->clients / (seconds > 0 ? seconds : 1));
	set_latencies(o, &t->opening);
	(void)json_object_set_new(j, "opening", o);
}

static void set_server(json_t *j, const struct result *r)
{
	const struct tally *t = r->total;
	uint64_t answers = t->counted + t->others;
	double cpu = r->after.cpu_seconds - r->before.cpu_seconds;

	if (r->load->options->pids_count == 0 || r->load->options->at_command != NULL)
		return; /* one that is killed takes its figures along */
	set_real(j, "server_cpu_seconds", cpu);
	if (answers > 0 && (r->load->mode->wants & OPENS_ONLY) == 0)
		set_real(j, "server_cpu_us", cpu * 1e6 / (double)answers);
	set_int(j, "server_pss_kb", r->after.pss_kb);
	if ((r->load->mode->wants & OPENS_ONLY) != 0)
		set_real(j, "connection_pss_kb",
			 ((double)r->before.pss_kb - (double)r->idle.pss_kb) /
				 r->load->options->clients);
}

static void set_wrong(json_t *j, const struct load *l, const struct tally *t)
{
	uint64_t bad = l->lost + l->doubled + l->reordered + l->wrong;

	set_int(j, "answered_no", t->refused);
	set_int(j, "broken_connections", t->broken);
	set_int(j, "lost", l->lost);
	set_int(j, "doubled", l->doubled);
	set_int(j, "reordered", l->reordered);
	set_int(j, "wrong", l->wrong);
	(void)json_object_set_new(j, "ok", json_boolean(bad == 0));
}

static void set_course(json_t *j, const struct tally *t)
{
	json_t *answered = json_array(), *longest = json_array();

	for (unsigned i = 0; i < t->slices; i++) {
		(void)json_array_append_new(answered,
					    json_integer((json_int_t)t->course[i].answered));
		(void)json_array_append_new(longest,
					    json_integer((json_int_t)t->course[i].longest_us));
	}
	(void)json_object_set_new(j, "course",
				  json_pack("{s:i,s:o,s:o}", "slice_ms", (int)SLICE_MS, "answered",
					    answered, "longest_us", longest));
}

/* The longest time in which nobody got any answer. */
static uint64_t longest_silence_ms(const struct tally *t)
{
	uint64_t longest = 0, now = 0;

	for (unsigned i = 0; i < t->slices; i++) {
		now = t->course[i].answered == 0 ? now + SLICE_MS : 0;
		if (now > longest)
			longest = now;
	}
	return longest;
}

void result_print(const struct result *r)
{
	const struct load *l = r->load;
	const struct tally *t = r->total;
	double seconds = (double)l->measured_us / 1e6;
	struct histogram all = { 0 };
	json_t *j = json_object();

	for (unsigned i = 0; i < KINDS_MAX; i++)
		histogram_merge(&all, &t->latencies[i]);
	set_options(j, l);
	set_real(j, "seconds", seconds);
	set_int(j, "counted", t->counted);
	if (l->options->resume)
		set_int(j, "resumed", t->resumed);
	set_int(j, "others", t->others);
	set_real(j, "per_second", seconds > 0 ? (double)t->counted / seconds : 0);
	set_latencies(j, &all);
	if (l->first_us > 0)
		set_int(j, "first_us", l->first_us);
	if (l->mode->kinds[0] != NULL)
		set_kinds(j, l, t);
	set_opening(j, l, t);
	set_server(j, r);
	set_wrong(j, l, t);
	if (l->options->at_command != NULL) {
		set_real(j, "kill_at", l->options->at_seconds);
		set_real(j, "longest_stall_ms", (double)all.max / 1000);
		set_int(j, "longest_silence_ms", longest_silence_ms(t));
	}
	if (l->options->course)
		set_course(j, t);
	(void)json_dumpf(j, stdout, JSON_COMPACT | JSON_REAL_PRECISION(6));
	(void)fputc('\n', stdout);
	json_decref(j);
}
