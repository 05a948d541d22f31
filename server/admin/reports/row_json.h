/* row_json.h: converts any message of proto/row.proto to JSON and back, by its descriptor.
 *
 * The keys are the names of the fields. Bytes are base64, enums are numbers, an absent message is
 * null, and an unsigned number of 2^63 or more is negative. Pure; any thread. */
#ifndef SERVER_ADMIN_REPORTS_ROW_JSON_H
#define SERVER_ADMIN_REPORTS_ROW_JSON_H

#include "storage/base/arena.h"

#include <jansson.h>

/* Returns a new object with all fields of the message, or JSON's null for NULL. */
json_t *row_to_json(const void *message);
/* Returns a message in `a`, in which omitted fields have their defaults. Returns NULL for an
 * unknown key or a value of the wrong type. */
void *row_from_json(const ProtobufCMessageDescriptor *type, json_t *j, struct arena *a);

#endif
