#include "server/admin/routes/open_pages.h"

#include "storage/base/metrics.h"

void open_page_health(struct account_routes *a, struct request *r)
{
	(void)a;
	request_text(r, HTTP_OK, "ok");
}

void open_page_ready(struct account_routes *a, struct request *r)
{
	const char *why =
		r->options->not_ready == NULL ? NULL : r->options->not_ready(r->options->data);

	(void)a;
	request_text(r, why == NULL ? HTTP_OK : HTTP_SERVICE_UNAVAILABLE,
		     why == NULL ? "ready" : why);
}

void open_page_serving(struct account_routes *a, struct request *r)
{
	const char *why =
		r->options->not_serving == NULL ? NULL : r->options->not_serving(r->options->data);

	(void)a;
	request_text(r, why == NULL ? HTTP_OK : HTTP_SERVICE_UNAVAILABLE,
		     why == NULL ? "serving" : why);
}

void open_page_metrics(struct account_routes *a, struct request *r)
{
	(void)a;
	r->status = HTTP_OK;
	r->type = "text/plain; version=0.0.4; charset=utf-8";
	metrics_render(r->options->metrics, &r->answer);
}

void open_page_status(struct account_routes *a, struct request *r)
{
	(void)a;
	r->status = HTTP_OK;
	r->type = REQUEST_JSON;
	if (r->options->status != NULL)
		r->options->status(r->options->data, &r->answer);
	else
		buf_puts(&r->answer, "{}");
	buf_putc(&r->answer, '\n');
}
