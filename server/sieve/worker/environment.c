/* environment.c: the test `environment` (RFC 5183) also knows who has sent the mail to the mail
 * server in front, if that said it: "remote-ip" and "remote-host". The library looks all items up
 * by this function, and the program's own comes before it. */
#include "server/sieve/worker/run.h"

#include <dlfcn.h>
#include <sieve-common.h>
#include <sieve-execute.h>
#include <sieve-extensions.h>
#include <sieve-runtime.h>
#include <sieve.h>
/* This header uses the declarations of extensions without including them. */
#include <sieve-ext-environment.h>

const char *ext_environment_item_get_value(const struct sieve_extension *env_ext,
					   const struct sieve_runtime_env *renv, const char *name)
{
	const struct run *r = renv->exec_env->scriptenv->script_context;
	const char *(*theirs)(const struct sieve_extension *, const struct sieve_runtime_env *,
			      const char *);

	if (strcasecmp(name, "remote-ip") == 0)
		return r->request->client_address;
	if (strcasecmp(name, "remote-host") == 0)
		return r->request->client_name;
	*(void **)&theirs = dlsym(RTLD_NEXT, "ext_environment_item_get_value");
	return theirs == NULL ? NULL : theirs(env_ext, renv, name);
}
