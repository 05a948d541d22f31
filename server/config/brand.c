#include "server/config/brand.h"

#include "storage/base/err.h"
#include "storage/base/file.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <glib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

const char *brand_name(const struct config *c)
{
	return c->brand.name != NULL ? c->brand.name : "Tidemark";
}

const char *brand_sender_name(const struct config *c)
{
	return c->brand.name != NULL ? c->brand.name : "Postmaster";
}

void brand_put_signature(const struct config *c, struct buf *out)
{
	const char *help = c->brand.help_url;

	if (c->brand.name != NULL || help != NULL)
		buf_puts(out, "\r\n-- \r\n");
	if (c->brand.name != NULL)
		buf_printf(out, "%s\r\n", c->brand.name);
	if (help != NULL)
		buf_printf(out, "Help: %s\r\n", help);
}

const char *brand_logo_type(struct span path)
{
	static const char *const types[][2] = {
		{ ".svg", "image/svg+xml" }, { ".png", "image/png" },   { ".jpg", "image/jpeg" },
		{ ".jpeg", "image/jpeg" },   { ".webp", "image/webp" },
	};

	for (size_t i = 0; i < G_N_ELEMENTS(types); i++) {
		size_t n = strlen(types[i][0]);

		if (path.bytes > n && span_is(span_of(span_end(path) - n, n), types[i][0]))
			return types[i][1];
	}
	return NULL;
}

static const char *read_open_logo(int fd, struct buf *ret)
{
	struct stat file;

	if (fstat(fd, &file) != 0 || !S_ISREG(file.st_mode) || file.st_size == 0)
		return "it is empty, or not a regular file";
	if (file.st_size > BRAND_LOGO_MAX_BYTES)
		return "it is larger than 128 KiB";
	buf_reserve(ret, (size_t)file.st_size);
	if (file_read(fd, 0, ret->at, (size_t)file.st_size) != OK)
		return "it cannot be read";
	ret->bytes = (size_t)file.st_size;
	return NULL;
}

static bool has_bytes_at(struct span image, size_t offset, const char *text)
{
	size_t n = strlen(text);

	return image.bytes >= offset + n && memcmp(image.at + offset, text, n) == 0;
}

/* Returns why a browser would show nothing, or NULL. Browsers recognize the other formats by their
 * content, but SVG only by its media type and its namespace. */
static const char *image_fault(const char *path, struct span image)
{
	static const char xmlns[] = "http://www.w3.org/2000/svg";
	bool is_svg = strcmp(brand_logo_type(span_str(path)), "image/svg+xml") == 0;
	bool is_bitmap = has_bytes_at(image, 0, "\x89PNG") ||
			 has_bytes_at(image, 0, "\xff\xd8\xff") || has_bytes_at(image, 8, "WEBP");

	if (!is_svg)
		return is_bitmap ? NULL : "it is not a PNG, JPEG or WebP image";
	if (is_bitmap || g_strstr_len(image.at, (gssize)image.bytes, xmlns) == NULL)
		return "it is not an SVG image in UTF-8 with xmlns=\"http://www.w3.org/2000/svg\"";
	return NULL;
}

const char *brand_read_logo(const struct config *c, struct buf *ret)
{
	assert(c->brand.logo != NULL && ret->bytes == 0);
	int fd = open(c->brand.logo, O_RDONLY | O_CLOEXEC | O_NONBLOCK); /* A pipe would block. */

	if (fd < 0)
		return g_strerror(errno);
	const char *why = read_open_logo(fd, ret);

	(void)close(fd);
	return why != NULL ? why : image_fault(c->brand.logo, buf_span(ret));
}

const char *brand_logo_fault(const struct config *c)
{
	struct buf image = { 0 };
	const char *why = c->brand.logo == NULL ? NULL : brand_read_logo(c, &image);

	buf_free(&image);
	return why;
}
