#include "server/lmtp/lmtp_copy.h"

#include "server/sieve/frame.h"
#include "server/sieve/sieve_limits.h"
#include "storage/base/buf.h"
#include "storage/base/logfmt.h"

#include <errno.h>
#include <glib.h>
#include <sys/mman.h>
#include <unistd.h>

struct lmtp_copy {
	const char *dir;
	struct buf text; /* as long as there is no file */
	int fd;
	bool on_disk, lost;
	uint64_t bytes;
	struct memory_payer payer;
	struct memory_charge charge;
};

struct lmtp_copy *lmtp_copy_new(const char *dir)
{
	struct lmtp_copy *c = g_new0(struct lmtp_copy, 1);

	c->dir = dir;
	c->fd = -1;
	return c;
}

void lmtp_copy_set_payer(struct lmtp_copy *c, struct memory_payer payer)
{
	c->payer = payer;
}

static void give_up(struct lmtp_copy *c)
{
	log_error("cannot keep a message for its Sieve scripts; it is deferred",
		  LOG_STR("error", g_strerror(errno)));
	if (c->fd >= 0)
		(void)close(c->fd);
	c->fd = -1;
	c->lost = true;
	buf_free(&c->text);
}

static bool write_all(int fd, struct span s)
{
	while (s.bytes > 0) {
		ssize_t n = write(fd, s.at, s.bytes);

		if (n < 0 && errno != EINTR)
			return false;
		if (n > 0)
			s = span_of(s.at + n, s.bytes - (size_t)n);
	}
	return true;
}

/* It is too large for memory. */
static bool move_to_disk(struct lmtp_copy *c)
{
	int fd = frame_file_to_disk(c->fd, c->bytes, c->dir);

	if (fd < 0)
		return false;
	(void)close(c->fd);
	c->fd = fd;
	c->on_disk = true;
	memory_charge_lower(&c->charge, 0);
	return true;
}

static void make_file(struct lmtp_copy *c)
{
	c->fd = memfd_create("message", MFD_CLOEXEC);
	if (c->fd < 0 || !write_all(c->fd, buf_span(&c->text)))
		give_up(c);
	buf_free(&c->text);
}

static void put_to_file(struct lmtp_copy *c, struct span bytes)
{
	uint64_t size = c->bytes + bytes.bytes;
	bool must_move = !c->on_disk && (size > SIEVE_MEMORY_MAX_BYTES ||
					 !memory_charge_raise(&c->charge, c->payer, size));

	if ((must_move && !move_to_disk(c)) || !write_all(c->fd, bytes))
		give_up(c);
}

void lmtp_copy_put(struct lmtp_copy *c, struct span bytes)
{
	if (c->fd < 0 && !c->lost && c->bytes + bytes.bytes > SIEVE_SMALL_MAX_BYTES)
		make_file(c);
	if (c->lost)
		return;
	if (c->fd < 0)
		buf_put_span(&c->text, bytes);
	else
		put_to_file(c, bytes);
	c->bytes += bytes.bytes;
}

struct span lmtp_copy_text(const struct lmtp_copy *c)
{
	return buf_span(&c->text);
}

int lmtp_copy_file(struct lmtp_copy *c)
{
	if (c->fd < 0 && !c->lost)
		make_file(c);
	return c->fd;
}

void lmtp_copy_free(struct lmtp_copy **c)
{
	if (*c == NULL)
		return;
	if ((*c)->fd >= 0)
		(void)close((*c)->fd);
	buf_free(&(*c)->text);
	memory_charge_lower(&(*c)->charge, 0);
	g_free(*c);
	*c = NULL;
}
