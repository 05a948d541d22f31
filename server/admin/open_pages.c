#include "server/admin/open_pages.h"

#include "storage/base/metrics.h"

#include <string.h>

static void get_health(const struct admin_options *o, struct request *r)
{
	(void)o;
	request_text(r, HTTP_OK, "ok");
}

static void get_ready(const struct admin_options *o, struct request *r)
{
	const char *why = o->not_ready == NULL ? NULL : o->not_ready(o->data);

	request_text(r, why == NULL ? HTTP_OK : HTTP_SERVICE_UNAVAILABLE,
		     why == NULL ? "ready" : why);
}

static void get_serving(const struct admin_options *o, struct request *r)
{
	const char *why = o->not_serving == NULL ? NULL : o->not_serving(o->data);

	request_text(r, why == NULL ? HTTP_OK : HTTP_SERVICE_UNAVAILABLE,
		     why == NULL ? "serving" : why);
}

static void get_metrics(const struct admin_options *o, struct request *r)
{
	r->status = HTTP_OK;
	r->type = "text/plain; version=0.0.4; charset=utf-8";
	metrics_render(o->metrics, &r->answer);
}

static void get_status(const struct admin_options *o, struct request *r)
{
	r->status = HTTP_OK;
	r->type = REQUEST_JSON;
	if (o->status != NULL)
		o->status(o->data, &r->answer);
	else
		buf_puts(&r->answer, "{}");
	buf_putc(&r->answer, '\n');
}

static const struct open_page {
	const char *path;
	void (*get)(const struct admin_options *o, struct request *r);
} open_pages[] = {
	{ "/healthz", get_health },  { "/readyz", get_ready },  { "/serving", get_serving },
	{ "/metrics", get_metrics }, { "/status", get_status },
};

static const struct open_page *find_open_page(const struct request *r)
{
	for (size_t i = 0; i < sizeof(open_pages) / sizeof(open_pages[0]); i++)
		if (!r->bad_path && strcmp(r->path.at, open_pages[i].path) == 0)
			return &open_pages[i];
	return NULL;
}

bool open_page_is(const struct request *r)
{
	return find_open_page(r) != NULL;
}

bool open_page_route(struct request *r, const struct admin_options *o, const char *method)
{
	const struct open_page *page = find_open_page(r);

	if (page == NULL)
		return false;
	if (request_is_get(method))
		page->get(o, r);
	else
		request_not_allowed(r, "GET, HEAD");
	return true;
}
