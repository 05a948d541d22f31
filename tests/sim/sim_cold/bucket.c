/* bucket.c: an object store. In times of trouble its requests fail, arrive weeks late, report a
 * success that is none, damage bytes, and list the state of up to a day ago. */
#include "tests/sim/sim_cold/world.h"

#include "storage/base/clock.h"
#include "storage/base/err.h"

enum { FAULT_PERCENT = 6, LATE_MAX_DAYS = 20, PAGE_OBJECTS = 7 };

struct object {
	GBytes *bytes;
	uint64_t created_ms, deleted_ms; /* the latter is UINT64_MAX while it exists */
};

struct late_request {
	char *name;
	GBytes *bytes; /* NULL: a DELETE */
	uint64_t due_ms;
};

struct bucket_backend {
	struct object_backend backend; /* first */
	struct bucket *bucket;
};

static int compare_names(gconstpointer a, gconstpointer b)
{
	return strcmp(a, b);
}

void bucket_init(struct bucket *b)
{
	*b = (struct bucket){ .objects = g_tree_new(compare_names), .late = g_ptr_array_new() };
}

static bool has_fault(void)
{
	return world.is_troubled && !world.is_checking && chance(FAULT_PERCENT);
}

static struct object *find_object(const struct bucket *b, const char *name)
{
	struct object *o = g_tree_lookup(b->objects, name);

	return o != NULL && o->deleted_ms == UINT64_MAX ? o : NULL;
}

static void change_object(struct bucket *b, const char *name, GBytes *bytes)
{
	struct object *o = find_object(b, name);

	if (bytes == NULL && o != NULL) {
		o->deleted_ms = clock_boot_ms();
	} else if (bytes != NULL) {
		o = g_new(struct object, 1);
		*o = (struct object){ bytes, clock_boot_ms(), UINT64_MAX };
		g_tree_insert(b->objects, g_strdup(name), o);
	}
}

void bucket_deliver_late(struct bucket *b, bool all)
{
	for (guint i = b->late->len; i-- > 0;) {
		const struct late_request *r = b->late->pdata[i];

		if (all || r->due_ms <= clock_boot_ms()) {
			change_object(b, r->name, r->bytes);
			g_ptr_array_remove_index(b->late, i);
		}
	}
}

static GBytes *copy_bytes(struct span data, bool is_damaged)
{
	char *copy = g_memdup2(data.at, data.bytes);

	if (is_damaged)
		copy[below(data.bytes)] ^= 1;
	return g_bytes_new_take(copy, data.bytes);
}

static int change(struct bucket *b, struct object_attempt *a)
{
	bool is_put = a->method == OBJECT_PUT;

	if (has_fault())
		return OK; /* and nothing has happened */
	bool is_delayed = has_fault();

	if (!is_delayed && !has_fault()) {
		change_object(b, a->name, is_put ? copy_bytes(a->data, has_fault()) : NULL);
		return has_fault() ? object_attempt_fail(a, ERR_TIMED_OUT, "no response") : OK;
	}
	struct late_request *r = g_new(struct late_request, 1);

	*r = (struct late_request){ g_strdup(a->name),
				    is_put ? copy_bytes(a->data, chance(50)) : NULL,
				    clock_boot_ms() + below((uint64_t)LATE_MAX_DAYS * DAY_MS) };
	g_ptr_array_add(b->late, r);
	return object_attempt_fail(a, ERR_TIMED_OUT, "the request is delayed");
}

static int get(const struct bucket *b, struct object_attempt *a)
{
	const struct object *o = find_object(b, a->name);
	gsize size;

	if (o == NULL)
		return object_attempt_fail(a, ERR_NOT_FOUND, "no such object");
	const char *bytes = g_bytes_get_data(o->bytes, &size);

	a->call->received = a->offset < size ? MIN(a->bytes, size - a->offset) : 0;
	memcpy(a->to, bytes + MIN(a->offset, size), a->call->received);
	if (a->call->received < a->bytes)
		return object_attempt_fail(a, ERR_CORRUPT, "the object is too short");
	if (a->bytes > 0 && has_fault())
		((char *)a->to)[below(a->bytes)] ^= 1;
	return OK;
}

static bool is_identity(const char *name)
{
	return strstr(name, "/identity/") != NULL;
}

static int list(const struct bucket *b, struct object_attempt *a)
{
	uint64_t at_ms = clock_boot_ms() - (world.is_troubled && chance(30) ? below(DAY_MS) : 0);
	unsigned count = 0;

	for (GTreeNode *n = g_tree_upper_bound(b->objects, a->after); n != NULL;
	     n = g_tree_node_next(n)) {
		const struct object *o = g_tree_node_value(n);
		struct object_entry entry = { .bytes = g_bytes_get_size(o->bytes) };

		if (o->created_ms > at_ms || o->deleted_ms <= at_ms ||
		    is_identity(g_tree_node_key(n)))
			continue;
		(void)g_strlcpy(entry.name, g_tree_node_key(n), sizeof(entry.name));
		buf_put(&a->page->entries, &entry, sizeof(entry));
		if (++count == PAGE_OBJECTS) {
			buf_puts(&a->page->next, entry.name);
			break;
		}
	}
	return OK;
}

static int attempt(struct object_backend *backend, struct object_attempt *a)
{
	struct bucket *b = ((struct bucket_backend *)backend)->bucket;

	if (!world.is_checking)
		interleave();
	if (!world.is_checking && (b->is_down || (has_fault() && chance(50))))
		return object_attempt_fail(a, ERR_BUSY, "the store is down");
	if (a->method == OBJECT_LIFECYCLE)
		return OK;
	if (a->method == OBJECT_GET)
		return get(b, a);
	return a->method == OBJECT_LIST ? list(b, a) : change(b, a);
}

static void free_backend(struct object_backend *backend)
{
	g_free(backend);
}

struct object_backend *bucket_backend_new(struct bucket *b)
{
	struct bucket_backend *backend = g_new(struct bucket_backend, 1);

	*backend = (struct bucket_backend){ { attempt, free_backend }, b };
	return &backend->backend;
}

unsigned bucket_count(const struct bucket *b, size_t min_bytes)
{
	unsigned count = 0;

	for (GTreeNode *n = g_tree_node_first(b->objects); n != NULL; n = g_tree_node_next(n)) {
		const struct object *o = g_tree_node_value(n);

		count += o->deleted_ms == UINT64_MAX && g_bytes_get_size(o->bytes) >= min_bytes &&
			 !is_identity(g_tree_node_key(n));
	}
	return count;
}
