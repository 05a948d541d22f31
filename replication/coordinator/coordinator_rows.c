#include "replication/coordinator/coordinator_rows.h"

#include "storage/base/err.h"

#include <assert.h>
#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>

struct swap_name swap_name_make(node_id node, const char *boot, uint64_t counter)
{
	struct swap_name n;
	int bytes =
		snprintf(n.text, sizeof(n.text), "%" PRIu32 ":%s:%" PRIu64, node.v, boot, counter);

	assert(bytes > 0 && bytes < (int)sizeof(n.text));
	return n;
}

/* ---- keys ---- */

static void put_prefix(struct buf *out, const char *cluster)
{
	buf_printf(out, "/tidemark/%s/", cluster);
}

void row_key_meta(struct buf *out, const char *cluster)
{
	put_prefix(out, cluster);
	buf_puts(out, "meta");
}

void row_key_node(struct buf *out, const char *cluster, node_id id)
{
	put_prefix(out, cluster);
	buf_printf(out, "node/%" PRIu32, id.v);
}

void row_key_part(struct buf *out, const char *cluster, partition_id p)
{
	put_prefix(out, cluster);
	buf_printf(out, "part/%05u", (unsigned)p.v);
}

void row_key_placer(struct buf *out, const char *cluster)
{
	put_prefix(out, cluster);
	buf_puts(out, "placer");
}

/* '0' follows '/': the first key behind all that begin with "part/". */
void row_key_all(struct buf *from, struct buf *to, const char *cluster)
{
	row_key_meta(from, cluster);
	put_prefix(to, cluster);
	buf_puts(to, "part0");
}

static bool skip(struct span *s, const char *what)
{
	size_t n = strlen(what);

	if (s->bytes < n || memcmp(s->at, what, n) != 0)
		return false;
	*s = span_of(s->at + n, s->bytes - n);
	return true;
}

/* All of `s`: a number of at most `digits` digits. */
static bool take_number(struct span s, size_t digits, uint32_t *ret)
{
	uint32_t v = 0;

	if (s.bytes == 0 || s.bytes > digits)
		return false;
	for (size_t i = 0; i < s.bytes; i++) {
		if (s.at[i] < '0' || s.at[i] > '9')
			return false;
		v = v * 10 + (uint32_t)(s.at[i] - '0');
	}
	*ret = v;
	return true;
}

static int take_part_key(struct span s, struct coordinator_row *row)
{
	uint32_t p;

	if (s.bytes != 5 || !take_number(s, 5, &p) || p >= UINT16_MAX)
		return ERR_NOT_FOUND;
	row->kind = COORDINATOR_ROW_PARTITION;
	row->partition = (partition_id){ (uint16_t)p };
	return OK;
}

static int take_node_key(struct span s, struct coordinator_row *row)
{
	uint32_t id;

	if (!take_number(s, 9, &id) || id == 0 || s.at[0] == '0')
		return ERR_NOT_FOUND;
	row->kind = COORDINATOR_ROW_NODE;
	row->node.id = (node_id){ id };
	return OK;
}

int row_key_take(struct span key, const char *cluster, struct coordinator_row *row)
{
	if (!skip(&key, "/tidemark/") || !skip(&key, cluster) || !skip(&key, "/"))
		return ERR_NOT_FOUND;
	if (skip(&key, "part/"))
		return take_part_key(key, row);
	if (skip(&key, "node/"))
		return take_node_key(key, row);
	if (!skip(&key, "meta") || key.bytes != 0)
		return ERR_NOT_FOUND;
	row->kind = COORDINATOR_ROW_META;
	snprintf(row->meta.cluster, sizeof(row->meta.cluster), "%s", cluster);
	return OK;
}

/* ---- writing ---- */

/* Takes over `j`. Fields stand in the order in which they were set. */
static void put_json(struct buf *out, json_t *j)
{
	char text[COORDINATOR_VALUE_MAX_BYTES];
	size_t bytes = json_dumpb(j, text, sizeof(text), JSON_COMPACT);

	assert(bytes > 0 && bytes <= sizeof(text));
	buf_put(out, text, bytes);
	json_decref(j);
}

static void set_text(json_t *j, const char *name, const char *text)
{
	if (text[0] != '\0' && json_object_set_new(j, name, json_string(text)) < 0)
		abort();
}

static void set_number(json_t *j, const char *name, uint64_t v)
{
	assert(v <= INT64_MAX);
	if (json_object_set_new(j, name, json_integer((json_int_t)v)) < 0)
		abort();
}

/* [[node, version], ..] */
static void set_former(json_t *j, const struct configuration *c)
{
	json_t *list = json_array();

	for (unsigned i = 0; i < c->former_count; i++)
		json_array_append_new(list, json_pack("[I, I]", (json_int_t)c->former[i].node.v,
						      (json_int_t)c->former[i].version));
	if (json_object_set_new(j, "former", list) < 0)
		abort();
}

/* [[seq, version], ..] */
static void set_resumed(json_t *j, const struct configuration *c)
{
	json_t *list = json_array();

	for (unsigned i = 0; i < RESUMPTIONS_MAX && c->resumed[i].version != 0; i++)
		json_array_append_new(list, json_pack("[I, I]", (json_int_t)c->resumed[i].seq.v,
						      (json_int_t)c->resumed[i].version));
	if (json_object_set_new(j, "resumed", list) < 0)
		abort();
}

void row_put_config(struct buf *out, const struct configuration *c, const struct swap_name *swap)
{
	json_t *j = json_object();
	json_t *followers = json_array();

	set_number(j, "version", c->version);
	set_number(j, "leader", c->leader.v);
	for (unsigned i = 0; i < c->follower_count; i++)
		json_array_append_new(followers, json_integer(c->followers[i].v));
	if (json_object_set_new(j, "followers", followers) < 0)
		abort();
	if (c->learner.v != 0)
		set_number(j, "learner", c->learner.v);
	if (c->growing && json_object_set_new(j, "growing", json_true()) < 0)
		abort();
	if (c->former_count > 0)
		set_former(j, c);
	if (c->loss != 0)
		set_number(j, "loss", c->loss);
	if (c->resumed[0].version != 0)
		set_resumed(j, c);
	set_text(j, "swap", swap->text);
	put_json(out, j);
}

void row_put_meta(struct buf *out, const struct cluster_meta *m)
{
	json_t *j = json_object();

	set_text(j, "secret", m->secret);
	set_number(j, "partitions", m->partitions);
	set_number(j, "protocol", m->protocol);
	set_number(j, "keys", m->keys);
	if (m->recovered != 0)
		set_number(j, "recovered", m->recovered);
	if (m->by_size && json_object_set_new(j, "by_size", json_true()) < 0)
		abort();
	put_json(out, j);
}

static const char *const node_states[] = {
	[NODE_MEMBER] = "member",
	[NODE_DRAINING] = "draining",
	[NODE_REMOVED] = "removed",
};

void row_put_node(struct buf *out, const struct node_row *n)
{
	json_t *j = json_object();

	set_text(j, "boot", n->boot);
	set_text(j, "address", n->address);
	set_text(j, "zone", n->zone);
	set_number(j, "protocol", n->protocol);
	set_text(j, "state", node_states[n->state]);
	if (n->is_set_aside)
		(void)json_object_set_new(j, "aside", json_true());
	if (n->disk_bytes != 0)
		set_number(j, "disk", n->disk_bytes);
	if (n->weight_bytes != 0)
		set_number(j, "weight", n->weight_bytes);
	put_json(out, j);
}

void row_put_placer(struct buf *out, const struct swap_name *swap)
{
	json_t *j = json_object();

	set_text(j, "swap", swap->text);
	put_json(out, j);
}

/* ---- reading ---- */

static json_t *take_json(struct span value)
{
	if (value.bytes == 0 || value.bytes > COORDINATOR_VALUE_MAX_BYTES)
		return NULL;
	json_t *j = json_loadb(value.at, value.bytes, JSON_REJECT_DUPLICATES, NULL);
	if (json_is_object(j))
		return j;
	json_decref(j);
	return NULL;
}

static bool number_of(const json_t *j, uint64_t max, uint64_t *ret)
{
	if (!json_is_integer(j) || json_integer_value(j) < 0 ||
	    (uint64_t)json_integer_value(j) > max)
		return false;
	*ret = (uint64_t)json_integer_value(j);
	return true;
}

static bool get_number(const json_t *j, const char *name, uint64_t max, uint64_t *ret)
{
	return number_of(json_object_get(j, name), max, ret);
}

/* Absent is 0. */
static bool get_node_id(const json_t *j, const char *name, node_id *ret)
{
	const json_t *field = json_object_get(j, name);
	uint64_t v = 0;

	if (field != NULL && !number_of(field, UINT32_MAX, &v))
		return false;
	*ret = (node_id){ (uint32_t)v };
	return true;
}

static bool get_unsigned(const json_t *j, const char *name, unsigned *ret)
{
	uint64_t v;

	if (!get_number(j, name, INT32_MAX, &v))
		return false;
	*ret = (unsigned)v;
	return true;
}

/* Absent is empty; jansson has refused a NUL in it. */
static bool get_text(const json_t *j, const char *name, char *ret, size_t size)
{
	const json_t *field = json_object_get(j, name);

	ret[0] = '\0';
	if (field == NULL)
		return true;
	if (!json_is_string(field) || json_string_length(field) >= size)
		return false;
	memcpy(ret, json_string_value(field), json_string_length(field) + 1);
	return true;
}

static bool get_followers(const json_t *j, struct configuration *c)
{
	const json_t *list = json_object_get(j, "followers");
	size_t n = json_array_size(list);

	if (!json_is_array(list) || n > FOLLOWERS_MAX)
		return false;
	for (size_t i = 0; i < n; i++) {
		uint64_t v;

		if (!number_of(json_array_get(list, i), UINT32_MAX, &v))
			return false;
		c->followers[i] = (node_id){ (uint32_t)v };
	}
	c->follower_count = (unsigned)n;
	return true;
}

/* Hints: what makes no sense is left out. */
static void get_former(const json_t *j, struct configuration *c)
{
	const json_t *list = json_object_get(j, "former");

	for (size_t i = 0; i < json_array_size(list); i++) {
		const json_t *one = json_array_get(list, i);
		uint64_t node, version;

		if (number_of(json_array_get(one, 0), UINT32_MAX, &node) &&
		    number_of(json_array_get(one, 1), INT64_MAX, &version))
			configuration_add_former(
				c, (struct former_member){ { (uint32_t)node }, version });
	}
}

static void get_resumed(const json_t *j, struct configuration *c)
{
	const json_t *list = json_object_get(j, "resumed");

	for (size_t i = 0; i < RESUMPTIONS_MAX; i++) {
		const json_t *one = json_array_get(list, i);
		struct resumption r;

		if (!number_of(json_array_get(one, 0), INT64_MAX, &r.seq.v) ||
		    !number_of(json_array_get(one, 1), INT64_MAX, &r.version))
			return;
		c->resumed[i] = r;
	}
}

/* Each node has one part in it. */
static bool config_makes_sense(const struct configuration *c)
{
	node_id all[FOLLOWERS_MAX + 2];
	unsigned n = 0;

	all[n++] = c->leader;
	for (unsigned i = 0; i < c->follower_count; i++)
		all[n++] = c->followers[i];
	for (unsigned i = 0; i < n; i++)
		if (all[i].v == 0)
			return false;
	all[n++] = c->learner;
	for (unsigned i = 0; i < n; i++)
		for (unsigned k = 0; k < i; k++)
			if (all[i].v == all[k].v)
				return false;
	return c->version > 0;
}

/* "node:boot:counter"; a name of another form (an operator's) is nobody's. */
static struct swap_id swap_id_of(const char *text)
{
	struct swap_id by = { 0 };
	char boot[17];
	int end = 0;

	if (sscanf(text, "%" SCNu32 ":%16[0-9a-f]%*[0-9a-f]:%" SCNu64 "%n", &by.node.v, boot,
		   &by.counter, &end) != 3 ||
	    text[end] != '\0')
		return (struct swap_id){ 0 };
	by.boot = strtoull(boot, NULL, 16);
	return by;
}

int row_take_config(struct span value, struct configuration *ret, struct swap_name *swap)
{
	struct configuration c = { 0 };
	struct swap_name name;
	json_t *j = take_json(value);
	bool fine = j != NULL && get_number(j, "version", INT64_MAX, &c.version) &&
		    get_node_id(j, "leader", &c.leader) && get_followers(j, &c) &&
		    get_node_id(j, "learner", &c.learner) &&
		    get_text(j, "swap", name.text, sizeof(name.text)) && config_makes_sense(&c);

	if (json_is_true(json_object_get(j, "lossy")))
		c.loss = c.version;
	else
		(void)get_number(j, "loss", INT64_MAX, &c.loss);
	c.growing = json_is_true(json_object_get(j, "growing"));
	get_former(j, &c);
	get_resumed(j, &c);
	json_decref(j);
	if (!fine)
		return ERR_BAD_INPUT;
	c.by = swap_id_of(name.text);
	*ret = c;
	if (swap != NULL)
		*swap = name;
	return OK;
}

int row_take_meta(struct span value, struct cluster_meta *ret)
{
	struct cluster_meta m = *ret;
	json_t *j = take_json(value);

	m.recovered = 0;
	bool fine = j != NULL && get_unsigned(j, "partitions", &m.partitions) &&
		    get_unsigned(j, "protocol", &m.protocol) && get_unsigned(j, "keys", &m.keys) &&
		    (json_object_get(j, "recovered") == NULL ||
		     get_number(j, "recovered", INT64_MAX, &m.recovered)) &&
		    m.partitions > 0 && m.partitions < UINT16_MAX;

	fine = fine && get_text(j, "secret", m.secret, sizeof(m.secret));
	m.by_size = json_is_true(json_object_get(j, "by_size"));
	json_decref(j);
	if (!fine)
		return ERR_BAD_INPUT;
	*ret = m;
	return OK;
}

static bool get_state(const json_t *j, enum node_state *ret)
{
	const char *text = json_string_value(json_object_get(j, "state"));

	for (unsigned i = 0; text != NULL && i <= NODE_REMOVED; i++) {
		if (strcmp(text, node_states[i]) == 0) {
			*ret = (enum node_state)i;
			return true;
		}
	}
	return false;
}

int row_take_node(struct span value, struct node_row *ret)
{
	struct node_row n = { .id = ret->id };
	json_t *j = take_json(value);
	bool fine = j != NULL && get_text(j, "boot", n.boot, sizeof(n.boot)) &&
		    get_text(j, "address", n.address, sizeof(n.address)) &&
		    get_text(j, "zone", n.zone, sizeof(n.zone)) &&
		    get_unsigned(j, "protocol", &n.protocol) && get_state(j, &n.state);

	n.is_set_aside = json_is_true(json_object_get(j, "aside"));
	/* A node whose weight makes no sense is better off without one than unknown. */
	(void)get_number(j, "disk", INT64_MAX, &n.disk_bytes);
	(void)get_number(j, "weight", INT64_MAX, &n.weight_bytes);
	json_decref(j);
	if (!fine)
		return ERR_BAD_INPUT;
	*ret = n;
	return OK;
}
