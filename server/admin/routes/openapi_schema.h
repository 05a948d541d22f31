/* openapi_schema.h: short words about JSON, and the schemas that they stand for. Private to
 * server/admin.
 *
 * An object is "name:type name:type". Behind a name, * says that it is always there, and / that
 * exactly one of those with a / is. A type is string, integer, boolean, object (of any kind), a
 * word of openapi_schema.c such as time, the name of a schema there (with a capital), or "a|b":
 * one of these strings. [type] is a list of it. A ? behind it says that it may be null. */
#ifndef SERVER_ADMIN_ROUTES_OPENAPI_SCHEMA_H
#define SERVER_ADMIN_ROUTES_OPENAPI_SCHEMA_H

#include <jansson.h>

#define ACCOUNT_ROLES "user|domain-admin|support|operator"

/* Of an object that the server sends; "": of any kind. Or the name of a schema. */
json_t *openapi_answer(const char *properties);
/* Of one that it takes: nothing else may be in it. It may be empty only if a
 * single thing could be there. */
json_t *openapi_body(const char *properties);
/* Those that others refer to by name. */
json_t *openapi_schemas(void);

#endif
