#include "server/imap/session/notify_filter.h"

#include "storage/base/bisect.h"

#include <glib.h>
#include <stdlib.h>

/* One name of one group. */
struct named {
	char *name;
	unsigned events; /* 0: NONE */
	bool below;      /* SUBTREE */
};

struct notify_filter {
	struct named *names; /* by name, so that a thousand cost as little as one */
	size_t name_count;
	unsigned personal, subscribed; /* events */
	bool no_personal, has_subscribed, no_subscribed;
	unsigned all;
};

static int by_name(const void *a, const void *b)
{
	return strcmp(((const struct named *)a)->name, ((const struct named *)b)->name);
}

static void add_names(struct notify_filter *f, const struct notify_group *g)
{
	for (uint32_t i = 0; i < g->name_count; i++)
		if (g->names[i].fault == MAILBOX_NAME_GOOD) /* else there is no such mailbox */
			f->names[f->name_count++] =
				(struct named){ g_strndup(g->names[i].utf8.at,
							  g->names[i].utf8.bytes),
						g->events, g->of == NOTIFY_SUBTREE };
}

static void add_group(struct notify_filter *f, const struct notify_group *g)
{
	if (g->of == NOTIFY_SELECTED || g->of == NOTIFY_SELECTED_DELAYED)
		return;
	f->all |= g->events;
	if (g->of == NOTIFY_PERSONAL) {
		f->personal |= g->events;
		f->no_personal = f->no_personal || g->events == 0;
	} else if (g->of == NOTIFY_SUBSCRIBED) {
		f->subscribed |= g->events;
		f->has_subscribed = true;
		f->no_subscribed = f->no_subscribed || g->events == 0;
	} else {
		add_names(f, g);
	}
}

struct notify_filter *notify_filter_new(const struct args_notify *a)
{
	struct notify_filter *f = g_new0(struct notify_filter, 1);
	size_t names = 0;

	for (uint32_t i = 0; i < a->group_count; i++)
		names += a->groups[i].name_count;
	f->names = g_new0(struct named, names);
	for (uint32_t i = 0; i < a->group_count; i++)
		add_group(f, &a->groups[i]);
	if (f->name_count > 0)
		qsort(f->names, f->name_count, sizeof(*f->names), by_name);
	return f;
}

void notify_filter_free(struct notify_filter **ff)
{
	struct notify_filter *f = *ff;

	if (f == NULL)
		return;
	for (size_t i = 0; i < f->name_count; i++)
		g_free(f->names[i].name);
	g_free(f->names);
	g_free(f);
	*ff = NULL;
}

/* strcmp() with a name that has no end. */
static int compare(const char *name, struct span with)
{
	int rc = strncmp(name, with.at, with.bytes);

	return rc != 0 ? rc : name[with.bytes] != '\0';
}

static size_t first_at(const struct notify_filter *f, struct span name)
{
	struct bisect b = bisect_all(f->name_count);

	while (bisect_next(&b))
		bisect_go(&b, compare(f->names[b.at].name, name) < 0);
	return b.lo;
}

/* What the groups say that have exactly this name; `below`: of a mailbox below it. */
static void take(const struct notify_filter *f, struct span name, bool below, unsigned *events,
		 bool *none)
{
	for (size_t i = first_at(f, name);
	     i < f->name_count && compare(f->names[i].name, name) == 0; i++) {
		if (below && !f->names[i].below)
			continue;
		*events |= f->names[i].events;
		*none = *none || f->names[i].events == 0;
	}
}

unsigned notify_filter_of(const struct notify_filter *f, struct span name, bool personal,
			  bool subscribed)
{
	unsigned events = 0;
	bool none = false;

	if (f == NULL)
		return 0;
	if (f->name_count > 0) {
		take(f, name, false, &events, &none);
		for (size_t i = name.bytes; i > 0; i--)
			if (name.at[i - 1] == '/')
				take(f, span_of(name.at, i - 1), true, &events, &none);
	}
	if (none)
		return events;
	if (personal && !f->no_personal)
		events |= f->personal;
	if (subscribed && !f->no_subscribed)
		events |= f->subscribed;
	return events;
}

unsigned notify_filter_events(const struct notify_filter *f)
{
	return f == NULL ? 0 : f->all;
}

bool notify_filter_wants_subscribed(const struct notify_filter *f)
{
	return f != NULL && f->has_subscribed;
}

void notify_filter_each_name(const struct notify_filter *f,
			     void (*fn)(void *data, struct span name, bool below), void *data)
{
	for (size_t i = 0; f != NULL && i < f->name_count; i++)
		if (f->names[i].events != 0)
			fn(data, span_str(f->names[i].name), f->names[i].below);
}
