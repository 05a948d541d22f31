/* brand_file.c: /brand.json, from which pages/brand.js takes the options `brand` and `openid.name`.
 * The logo is a data URL in it, so that an SVG file can only be an image, and never a document of
 * this origin. */
#include "server/config/brand.h"
#include "server/console/console_private.h"

#include <assert.h>

/* Returns NULL if there is no usable logo. A start or a reload logs the reason. */
static json_t *logo_json(const struct config *c)
{
	struct buf image = { 0 };
	json_t *url = NULL;

	if (c->brand.logo != NULL && brand_read_logo(c, &image) == NULL) {
		const char *type = brand_logo_type(span_str(c->brand.logo));
		char *text = g_base64_encode((const guchar *)image.at, image.bytes);

		assert(type != NULL);
		url = json_sprintf("data:%s;base64,%s", type, text);
		g_free(text);
	}
	buf_free(&image);
	return url;
}

void console_answer_brand(struct request *r)
{
	const struct visit *v = r->gate_state;
	const struct config *c = console_config(v->console);

	request_json(r, HTTP_OK,
		     json_pack("{s:s?, s:o?, s:s?, s:s?, s:s*}", "name", c->brand.name, "logo",
			       logo_json(c), "color", c->brand.color, "help_url", c->brand.help_url,
			       "provider",
			       console_has_provider(v->console) ? c->openid.name : NULL));
}
