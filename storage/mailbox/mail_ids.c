/* mail_ids.c: Emails and threads by number, each found by its id through a table of numbers. */
#include "storage/mailbox/mail_ids.h"

#include "storage/base/bisect.h"
#include "storage/base/mem.h"
#include "storage/mailbox/sort_index.h"

#include <pthread.h>
#include <stdatomic.h>
#include <xxhash.h>

enum { SPARE_MESSAGES = 4096 }; /* that may be gone without a word */

struct mail_thread {
	uint64_t id;
	uint32_t first, last; /* Emails */
};

/* Numbers by hash; 0: free. Its size is a power of 2, and half of it is free. */
struct numbers {
	uint32_t *at;
	uint32_t size;
};

struct mail_ids {
	_Atomic uint32_t refs;
	_Atomic size_t bytes; /* as of the last unlock */
	_Atomic bool wasteful;
	pthread_mutex_t lock;

	/* Of who has the lock. 0 is no Email, no thread and no place. */
	struct mail_email *emails;
	uint8_t *marks; /* beside them */
	uint32_t email_count, email_capacity;
	struct mail_thread *threads;
	uint32_t thread_count, thread_capacity;
	struct mail_place *places; /* but for the first of each Email */
	uint32_t place_count, place_capacity;
	struct numbers by_guid, by_thread;
	struct mail_box *boxes;
	uint32_t box_count, box_capacity;
	uint32_t *by_id; /* boxes, by mailbox */
	size_t row_capacity;
	uint64_t row_count;
	struct sort_index *sorted; /* NULL: nobody has asked for it */
	struct kept_lists lists;
};

/* ---- life ---- */

/* Room for one more behind `count`. */
static void *more(void *at, uint32_t count, uint32_t *capacity, size_t bytes)
{
	if (count < *capacity)
		return at;
	*capacity = *capacity == 0 ? 16 : *capacity + *capacity / 2;
	return mem_resize(at, *capacity, bytes);
}

static void numbers_init(struct numbers *n, uint32_t size)
{
	*n = (struct numbers){ mem_zalloc(size, sizeof(*n->at)), size };
}

static void grow_emails(struct mail_ids *x)
{
	uint32_t before = x->email_capacity;

	x->emails = more(x->emails, x->email_count, &x->email_capacity, sizeof(*x->emails));
	if (x->email_capacity != before)
		x->marks = mem_resize(x->marks, x->email_capacity, sizeof(*x->marks));
}

struct mail_ids *mail_ids_new(void)
{
	struct mail_ids *x = mem_zalloc(1, sizeof(*x));

	atomic_init(&x->refs, 1);
	pthread_mutex_init(&x->lock, NULL);
	grow_emails(x);
	x->threads = more(NULL, 0, &x->thread_capacity, sizeof(*x->threads));
	x->places = more(NULL, 0, &x->place_capacity, sizeof(*x->places));
	x->email_count = x->thread_count = x->place_count = 1;
	numbers_init(&x->by_guid, 64);
	numbers_init(&x->by_thread, 64);
	return x;
}

struct mail_ids *mail_ids_ref(struct mail_ids *x)
{
	atomic_fetch_add(&x->refs, 1);
	return x;
}

void mail_ids_unref(struct mail_ids **xx)
{
	struct mail_ids *x = *xx;

	*xx = NULL;
	if (x == NULL || atomic_fetch_sub(&x->refs, 1) != 1)
		return;
	for (uint32_t i = 0; i < x->box_count; i++)
		free(x->boxes[i].rows);
	free(x->boxes);
	free(x->by_id);
	free(x->emails);
	free(x->marks);
	free(x->threads);
	free(x->places);
	free(x->by_guid.at);
	free(x->by_thread.at);
	sort_index_unref(&x->sorted);
	kept_lists_free(&x->lists);
	pthread_mutex_destroy(&x->lock);
	free(x);
}

size_t mail_ids_bytes(const struct mail_ids *x)
{
	return atomic_load(&x->bytes);
}

struct sort_index *mail_ids_sorted(struct mail_ids *x)
{
	if (x->sorted == NULL)
		x->sorted = sort_index_new();
	return x->sorted;
}

bool mail_ids_is_free(const struct mail_ids *x)
{
	return atomic_load(&x->refs) <= 2;
}

void mail_ids_lock(struct mail_ids *x)
{
	pthread_mutex_lock(&x->lock);
}

void mail_ids_unlock(struct mail_ids *x)
{
	size_t numbers = (size_t)x->by_guid.size + x->by_thread.size + x->box_capacity;

	atomic_store(&x->bytes, sizeof(*x) + kept_lists_bytes(&x->lists) +
					x->email_capacity * (sizeof(*x->emails) + 1) +
					x->thread_capacity * sizeof(*x->threads) +
					x->place_capacity * sizeof(*x->places) +
					x->box_capacity * sizeof(*x->boxes) +
					numbers * sizeof(uint32_t) +
					x->row_capacity * sizeof(struct mail_row) +
					(x->sorted == NULL ? 0 : sort_index_bytes(x->sorted)));
	pthread_mutex_unlock(&x->lock);
}

/* ---- by id ---- */

/* The seed is unknown to who draws ids. */
static uint32_t *place_of_guid(const struct mail_ids *x, guid g)
{
	const struct numbers *n = &x->by_guid;

	for (uint32_t i = (uint32_t)XXH64(g.b, sizeof(g.b), (uintptr_t)x);; i++) {
		uint32_t *at = &n->at[i & (n->size - 1)];

		if (*at == 0 || guid_eq(x->emails[*at].guid, g))
			return at;
	}
}

static uint32_t *place_of_thread(const struct mail_ids *x, uint64_t id)
{
	const struct numbers *n = &x->by_thread;

	for (uint32_t i = (uint32_t)XXH64(&id, sizeof(id), (uintptr_t)x);; i++) {
		uint32_t *at = &n->at[i & (n->size - 1)];

		if (*at == 0 || x->threads[*at].id == id)
			return at;
	}
}

uint32_t mail_ids_find(const struct mail_ids *x, guid g)
{
	return *place_of_guid(x, g);
}

uint32_t mail_ids_find_thread(const struct mail_ids *x, uint64_t thread)
{
	return *place_of_thread(x, thread);
}

static void make_room_for_guids(struct mail_ids *x)
{
	if (x->email_count < x->by_guid.size / 2)
		return;
	uint32_t size = x->by_guid.size * 2;

	free(x->by_guid.at);
	numbers_init(&x->by_guid, size);
	for (uint32_t i = 1; i < x->email_count; i++)
		*place_of_guid(x, x->emails[i].guid) = i;
}

static void make_room_for_threads(struct mail_ids *x)
{
	if (x->thread_count < x->by_thread.size / 2)
		return;
	uint32_t size = x->by_thread.size * 2;

	free(x->by_thread.at);
	numbers_init(&x->by_thread, size);
	for (uint32_t i = 1; i < x->thread_count; i++)
		*place_of_thread(x, x->threads[i].id) = i;
}

/* ---- mailboxes ---- */

uint32_t mail_ids_boxes(const struct mail_ids *x)
{
	return x->box_count;
}

struct mail_box *mail_ids_box_at(struct mail_ids *x, uint32_t box)
{
	return &x->boxes[box];
}

uint32_t mail_ids_box(struct mail_ids *x, mailbox_id m)
{
	struct bisect b = bisect_all(x->box_count);
	uint32_t before = x->box_capacity;

	while (bisect_next(&b))
		bisect_go(&b, x->boxes[x->by_id[b.at]].id.v < m.v);
	if (b.lo < x->box_count && x->boxes[x->by_id[b.lo]].id.v == m.v)
		return x->by_id[b.lo];
	x->boxes = more(x->boxes, x->box_count, &x->box_capacity, sizeof(*x->boxes));
	if (x->box_capacity != before)
		x->by_id = mem_resize(x->by_id, x->box_capacity, sizeof(*x->by_id));
	memmove(x->by_id + b.lo + 1, x->by_id + b.lo, (x->box_count - b.lo) * sizeof(*x->by_id));
	x->by_id[b.lo] = x->box_count;
	x->boxes[x->box_count] = (struct mail_box){ .id = m };
	return x->box_count++;
}

/* ---- messages ---- */

static uint32_t thread_for(struct mail_ids *x, uint64_t id)
{
	make_room_for_threads(x);
	uint32_t *at = place_of_thread(x, id);

	if (*at != 0)
		return *at;
	x->threads = more(x->threads, x->thread_count, &x->thread_capacity, sizeof(*x->threads));
	x->threads[x->thread_count] = (struct mail_thread){ .id = id };
	*at = x->thread_count;
	return x->thread_count++;
}

static void join_thread(struct mail_ids *x, uint32_t email)
{
	struct mail_thread *t = &x->threads[x->emails[email].thread];

	if (t->first == 0)
		t->first = email;
	else
		x->emails[t->last].next = email;
	t->last = email;
}

/* Another message of an Email that is there. */
static void add_place(struct mail_ids *x, uint32_t email, struct mail_place p)
{
	struct mail_place *first = &x->emails[email].at;

	x->places = more(x->places, x->place_count, &x->place_capacity, sizeof(*x->places));
	p.more = first->more;
	first->more = x->place_count;
	x->places[x->place_count++] = p;
}

static uint32_t email_for(struct mail_ids *x, const struct mail_fact *f, struct mail_place p)
{
	make_room_for_guids(x);
	uint32_t *at = place_of_guid(x, f->guid);

	if (*at != 0) {
		add_place(x, *at, p);
		return *at;
	}
	grow_emails(x);
	uint32_t thread = thread_for(x, f->thread), email = x->email_count++;

	x->marks[email] = f->shape_chunks > 1 ? MAIL_LONG_SHAPE : 0;
	x->emails[email] = (struct mail_email){
		.guid = f->guid, .received = f->received, .size = f->size, .thread = thread, .at = p
	};
	*at = email;
	join_thread(x, email);
	return email;
}

static uint32_t find_row(const struct mail_box *m, uint32_t uid)
{
	struct bisect b = bisect_all(m->count);

	if (m->count == 0 || m->rows[m->count - 1].uid < uid)
		return m->count;
	while (bisect_next(&b))
		bisect_go(&b, m->rows[b.at].uid < uid);
	return (uint32_t)b.lo;
}

const struct mail_row *mail_box_row(const struct mail_box *m, uint32_t uid)
{
	uint32_t at = find_row(m, uid);

	return at < m->count && m->rows[at].uid == uid ? &m->rows[at] : NULL;
}

void mail_ids_add(struct mail_ids *x, uint32_t box, const struct mail_fact *f)
{
	struct mail_box *m = &x->boxes[box];
	uint32_t at = find_row(m, f->uid), before = m->capacity;

	if (at < m->count && m->rows[at].uid == f->uid)
		return;
	m->rows = more(m->rows, m->count, &m->capacity, sizeof(*m->rows));
	x->row_capacity += m->capacity - before;
	memmove(m->rows + at + 1, m->rows + at, (m->count - at) * sizeof(*m->rows));
	m->rows[at] = (struct mail_row){
		f->uid, email_for(x, f, (struct mail_place){ .box = box, .uid = f->uid }), f->came
	};
	m->count++;
	x->row_count++;
}

/* ---- looking ---- */

uint32_t mail_ids_emails(const struct mail_ids *x)
{
	return x->email_count;
}

uint32_t mail_ids_threads(const struct mail_ids *x)
{
	return x->thread_count;
}

const struct mail_email *mail_ids_all(const struct mail_ids *x)
{
	return x->emails;
}

struct kept_lists *mail_ids_lists(struct mail_ids *x)
{
	return &x->lists;
}

uint8_t *mail_ids_marks(struct mail_ids *x)
{
	return x->marks;
}

const struct mail_place *mail_ids_place(const struct mail_ids *x, uint32_t place)
{
	return &x->places[place];
}

uint64_t mail_ids_thread_id(const struct mail_ids *x, uint32_t thread)
{
	return x->threads[thread].id;
}

uint32_t mail_ids_thread_first(const struct mail_ids *x, uint32_t thread)
{
	return x->threads[thread].first;
}

void mail_ids_note_left(struct mail_ids *x, uint64_t messages)
{
	if (x->row_count > messages * 2 + SPARE_MESSAGES)
		atomic_store(&x->wasteful, true);
}

bool mail_ids_is_wasteful(const struct mail_ids *x)
{
	return atomic_load(&x->wasteful);
}
