#include "server/admin/routes/api.h"

#include "server/admin/routes/account_routes.h"
#include "server/admin/routes/alias_routes.h"
#include "server/admin/routes/busy_route.h"
#include "server/admin/routes/chunk_routes.h"
#include "server/admin/routes/cluster_routes.h"
#include "server/admin/routes/cold_route.h"
#include "server/admin/routes/copy_routes.h"
#include "server/admin/routes/domain_routes.h"
#include "server/admin/routes/erase_routes.h"
#include "server/admin/routes/health_route.h"
#include "server/admin/routes/openapi.h"
#include "server/admin/routes/reach_routes.h"
#include "server/admin/routes/rename_routes.h"
#include "server/admin/routes/scrub_route.h"
#include "server/admin/routes/sharing_routes.h"
#include "server/admin/routes/token_routes.h"
#include "server/admin/routes/usage_routes.h"

static bool route(struct account_routes *a, struct request *r, const char *method)
{
	const struct admin_options *o = r->options;

	return openapi_route(r, method) || account_route(a, r, method) ||
	       sharing_route(a, r, method) || busy_route(a, r, method) ||
	       erasure_route(a, r, method) || alias_route(a, r, method) ||
	       former_name_route(a, r, method) || token_route(a, r, method) ||
	       domain_route(a, r, method) || usage_route(a, r, method) ||
	       chunk_route(a, r, method) || reach_route(a, r, o, method) ||
	       health_route(a, r, o, method) || scrub_route(r, o, method) ||
	       cold_route(r, o, method) || cluster_route(a, r, o, method) ||
	       copy_route(r, o, method);
}

const struct admin_api admin_api = { route, chunk_route_body_max_bytes };
