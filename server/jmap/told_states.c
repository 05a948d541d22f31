#include "server/jmap/told_states.h"

#include "server/jmap/form/jmap_limits.h"
#include "server/jmap/form/state.h"

#include <glib.h>
#include <stdlib.h>

/* ---- the id ---- */

/* What else a client sends is no id of ours, and is not sent back. */
static bool may_be_id(struct span id)
{
	for (size_t i = 0; i < id.bytes; i++)
		if (!g_ascii_isalnum(id.at[i]) && memchr("-_.;=", id.at[i], 5) == NULL)
			return false;
	return id.bytes <= JMAP_EVENTS_ID_MAX_BYTES;
}

static void read_id(struct told_states *t, struct span id)
{
	char *text = g_strndup(id.at, id.bytes), **parts = g_strsplit(text, ";", -1);

	(void)json_object_set_new(t->known, t->own, json_string(parts[0]));
	for (char **part = parts + 1; *part != NULL; part++) {
		const char *state = strchr(*part, '=');

		if (state != NULL)
			(void)json_object_setn_new(t->known, *part, (size_t)(state - *part),
						   json_string(state + 1));
	}
	g_strfreev(parts);
	g_free(text);
}

char *told_states_id(const struct told_states *t)
{
	const char *own = json_string_value(json_object_get(t->known, t->own)), *key;
	GString *id = g_string_new(own == NULL ? TOLD_STATES_NONE : own);
	json_t *state;

	json_object_foreach (t->known, key, state)
		if (strcmp(key, t->own) != 0)
			g_string_append_printf(id, ";%s=%s", key, json_string_value(state));
	return g_string_free(id, FALSE);
}

void told_states_put_id(const struct told_states *t, struct buf *out)
{
	char *id = told_states_id(t);

	buf_printf(out, "id: %s\n", id);
	g_free(id);
}

void told_states_begin(struct told_states *t, const char *own, const char *types,
		       struct span last_id)
{
	*t = (struct told_states){ .own = g_strdup(own),
				   .types = strcmp(types, "*") == 0 ? NULL
								    : g_strsplit(types, ",", 100),
				   .known = json_object(),
				   .news = json_object(),
				   .was_here = last_id.bytes > 0 };
	if (t->was_here && may_be_id(last_id))
		read_id(t, last_id);
}

void told_states_end(struct told_states *t)
{
	g_free(t->own);
	g_strfreev(t->types);
	json_decref(t->known);
	json_decref(t->news);
}

/* ---- news ---- */

bool told_states_want(const struct told_states *t, const char *type)
{
	return t->types == NULL || g_strv_contains((const char *const *)t->types, type);
}

static void add_news(struct told_states *t, const char *account, const char *type, json_t *state)
{
	if (!told_states_want(t, type))
		return;
	if (json_object_get(t->news, account) == NULL)
		(void)json_object_set_new(t->news, account, json_object());
	(void)json_object_set(json_object_get(t->news, account), type, state);
}

static bool is_news(const struct told_states *t, const char *key, const json_t *state, bool is_new)
{
	const json_t *known = json_object_get(t->known, key);

	return known == NULL ? t->was_here || is_new : !json_equal(known, state);
}

/* The state of EmailDelivery is that with which the last Email came (RFC 8621 1.5). */
static void add_delivery(struct told_states *t, const char *account, const Tm__EmailState *state,
			 uint64_t arrived)
{
	const char *known = json_string_value(json_object_get(t->known, account));
	Tm__EmailState was, then = TM__EMAIL_STATE__INIT;

	if (known != NULL && jmap_read_state(known, &was) &&
	    was.uidvalidity == state->uidvalidity && was.number >= arrived)
		return;
	then.uidvalidity = state->uidvalidity;
	then.number = arrived;
	json_t *text = jmap_state(&then);

	add_news(t, account, "EmailDelivery", text);
	json_decref(text);
}

void told_states_take_mail(struct told_states *t, const char *account, const Tm__EmailState *state,
			   uint64_t arrived, bool is_new)
{
	json_t *text = jmap_state(state);

	if (is_news(t, account, text, is_new)) {
		add_news(t, account, "Email", text);
		add_news(t, account, "Mailbox", text);
		add_news(t, account, "Thread", text);
		add_delivery(t, account, state, arrived);
	}
	(void)json_object_set_new(t->known, account, text);
}

void told_states_take(struct told_states *t, const char *type, json_t *state)
{
	if (is_news(t, type, state, false))
		add_news(t, t->own, type, state);
	if (told_states_want(t, type))
		(void)json_object_set(t->known, type, state);
	json_decref(state);
}

void told_states_take_account(struct told_states *t, const char *account, json_t *states)
{
	static const char *const of_mail[] = { "Email", "Mailbox", "Thread", "EmailDelivery",
					       NULL };
	const char *email = json_string_value(json_object_get(states, "Email")), *type;
	const char *delivery = json_string_value(json_object_get(states, "EmailDelivery"));
	Tm__EmailState now, arrival;
	json_t *state;

	if (email != NULL && delivery != NULL && jmap_read_state(email, &now) &&
	    jmap_read_state(delivery, &arrival))
		told_states_take_mail(t, account, &now, arrival.number, false);
	json_object_foreach (states, type, state)
		if (!g_strv_contains(of_mail, type))
			told_states_take(t, type, json_incref(state));
}

void told_states_forget(struct told_states *t, const char *account)
{
	(void)json_object_del(t->known, account);
	(void)json_object_del(t->news, account);
}

json_t *told_states_take_change(struct told_states *t)
{
	if (json_object_size(t->news) == 0)
		return NULL;
	json_t *change = json_pack("{s:s,s:o}", "@type", "StateChange", "changed", t->news);

	t->news = json_object();
	return change;
}

bool told_states_put_news(struct told_states *t, struct buf *out)
{
	json_t *change = told_states_take_change(t);

	if (change == NULL)
		return false;
	char *text = json_dumps(change, JSON_COMPACT);

	buf_puts(out, "event: state\n");
	told_states_put_id(t, out);
	buf_printf(out, "data: %s\n\n", text);
	free(text);
	json_decref(change);
	return true;
}
