#include "server/dialog/service_latency.h"

struct histogram *service_latency(struct metrics *m, const char *service)
{
	struct buf label = { 0 };

	metrics_label(&label, "service", span_str(service));
	buf_putc(&label, '\0');
	struct histogram *h = metrics_histogram(m, "tidemark_command_seconds", label.at,
						"Time from receiving a complete command to the end "
						"of its response, by `service`, excluding IDLE.");
	buf_free(&label);
	return h;
}
