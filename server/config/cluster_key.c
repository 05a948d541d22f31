#include "server/config/cluster_key.h"

#include "storage/base/byte_order_mark.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static const char allowed[] =
	"one or two lines, each with a generation number (1 or higher) and 64 hexadecimal digits";

struct place {
	const char *name;
	size_t line, column; /* from 1 */
	struct buf *errors;
};

static int refuse(const struct place *p, const char *what)
{
	buf_printf(p->errors, "%s:%zu:%zu: %s; allowed: %s\n", p->name, p->line, p->column, what,
		   allowed);
	return ERR_BAD_INPUT;
}

static int take_key(struct span digits, uint8_t key[static CLUSTER_KEY_BYTES], struct place *p)
{
	if (digits.bytes != 2 * (size_t)CLUSTER_KEY_BYTES)
		return refuse(p, "the key does not have 64 digits");
	for (size_t i = 0; i < digits.bytes; i += 2) {
		int high = hex_digit(digits.at[i]), low = hex_digit(digits.at[i + 1]);

		if (high < 0 || low < 0) {
			p->column += i + (high >= 0);
			return refuse(
				p, "the key contains a character that is not a hexadecimal digit");
		}
		key[i / 2] = (uint8_t)(high << 4 | low);
	}
	return OK;
}

static int take_line(struct span line, struct cluster_key *ret, struct place *p)
{
	uint64_t generation = 0;
	size_t n = 0;

	while (n < line.bytes && line.at[n] >= '0' && line.at[n] <= '9' && generation <= UINT32_MAX)
		generation = generation * 10 + (uint64_t)(line.at[n++] - '0');
	if (generation == 0 || generation > UINT32_MAX)
		return refuse(p, "the line does not begin with a generation number");
	p->column += n;
	if (n == line.bytes || line.at[n] != ' ')
		return refuse(p, "the generation number is not followed by a space");
	p->column++;
	if (ret->count == CLUSTER_KEYS_MAX)
		return refuse(p, "there are more than two keys");
	if (ret->count == 1 && ret->at[0].generation == generation)
		return refuse(p, "both keys have the same generation");
	ret->at[ret->count].generation = (uint32_t)generation;
	line = span_of(line.at + n + 1, line.bytes - n - 1);
	return take_key(line, ret->at[ret->count++].key, p);
}

/* The next line, without its end; false: there is none. */
static bool next_line(struct span *text, struct span *ret)
{
	if (text->bytes == 0)
		return false;
	const char *end = memchr(text->at, '\n', text->bytes);
	size_t n = end == NULL ? text->bytes : (size_t)(end - text->at);
	size_t skip = end == NULL ? n : n + 1;

	while (n > 0 && isspace((unsigned char)text->at[n - 1]))
		n--;
	*ret = span_of(text->at, n);
	*text = span_of(text->at + skip, text->bytes - skip);
	return true;
}

int cluster_key_parse(struct span text, const char *name, struct cluster_key *ret,
		      struct buf *errors)
{
	struct place p = { .name = name, .line = 1, .column = 1, .errors = errors };
	struct cluster_key key = { 0 };
	struct span line;

	text = without_byte_order_mark(text);
	for (; next_line(&text, &line); p.line++) {
		p.column = 1;
		if (line.bytes > 0 && line.at[0] != '#' && take_line(line, &key, &p) < 0)
			return ERR_BAD_INPUT;
	}
	p.line = p.column = 1;
	if (key.count == 0)
		return refuse(&p, "the file has no key");
	*ret = key;
	return OK;
}

static int refuse_file(const char *file, const char *what, struct buf *errors)
{
	buf_printf(errors, "%s:1:1: %s\n", file, what);
	return ERR_BAD_INPUT;
}

/* Containers get their secrets with mode 0644 or 0444, but have no other users. The file is then a
 * mount point, or is in the directory "..DATE" that the kubelet creates in a volume. */
static bool is_mounted_secret(int fd, const char *file)
{
	struct statx st;

	if (statx(fd, "", AT_EMPTY_PATH, 0, &st) == 0 &&
	    (st.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0)
		return true;
	char *path = realpath(file, NULL);
	bool is_projected = path != NULL && strstr(path, "/..") != NULL;

	free(path);
	return is_projected;
}

/* At most CLUSTER_KEY_FILE_MAX_BYTES of it. */
static int read_open(int fd, const char *file, char *text, size_t *bytes, struct buf *errors)
{
	struct stat st;
	ssize_t n = 0;

	if (fstat(fd, &st) < 0)
		return refuse_file(file, strerrordesc_np(errno), errors);
	if ((st.st_mode & (is_mounted_secret(fd, file) ? S_IWOTH : S_IRWXO)) != 0)
		return refuse_file(file,
				   "the key file is readable by every user; allowed: owner and "
				   "group (chmod o=)",
				   errors);
	*bytes = 0;
	do {
		*bytes += (size_t)n;
		n = read(fd, text + *bytes, CLUSTER_KEY_FILE_MAX_BYTES + 1 - *bytes);
	} while (n > 0);
	if (n < 0)
		return refuse_file(file, strerrordesc_np(errno), errors);
	if (*bytes > CLUSTER_KEY_FILE_MAX_BYTES)
		return refuse_file(file, "the file is too large to be a key file", errors);
	return OK;
}

int cluster_key_load(const char *file, struct cluster_key *ret, struct buf *errors)
{
	char text[CLUSTER_KEY_FILE_MAX_BYTES + 1];
	size_t bytes = 0;
	int fd = open(file, O_RDONLY | O_CLOEXEC);

	if (fd < 0)
		return refuse_file(file, strerrordesc_np(errno), errors);
	int rc = read_open(fd, file, text, &bytes, errors);
	(void)close(fd);
	if (rc == OK)
		rc = cluster_key_parse(span_of(text, bytes), file, ret, errors);
	explicit_bzero(text, sizeof(text));
	return rc;
}
