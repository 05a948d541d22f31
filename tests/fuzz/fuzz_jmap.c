/* JMAP's requests: whatever text comes, it is refused or is a Request object; and when each of its
 * calls answers with its arguments, no references make much out of little. */
#include "server/jmap/form/jmap_limits.h"
#include "server/jmap/form/json_text.h"
#include "server/jmap/form/reference.h"
#include "server/jmap/parse.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes);

/* What is answered reads as Jansson would have written it. Returns its length. */
static size_t check_text(const json_t *responses)
{
	char *theirs = json_dumps(responses, JSON_COMPACT);
	struct json_writer *w = json_writer_new((json_t *)(uintptr_t)responses);
	struct buf ours = { 0 };

	while (json_writer_put(w, &ours, ours.bytes + 1)) /* in the smallest pieces */
		;
	json_writer_free(&w);
	size_t bytes = ours.bytes;

	if (!span_eq(buf_span(&ours), span_str(theirs)))
		abort();
	buf_free(&ours);
	free(theirs);
	return bytes;
}

static void play(const json_t *calls, json_t *responses)
{
	size_t left = JMAP_REFERENCES_MAX_BYTES, i;
	const struct jmap_references references = { responses, &left };
	json_t *call;

	json_array_foreach (calls, i, call) {
		json_t *arguments = json_object();
		struct buf why = { 0 };
		const char *fault = jmap_references_resolve(json_array_get(call, 1), &references,
							    arguments, &why);

		if ((fault == NULL) != (why.bytes == 0))
			abort();
		(void)json_array_append_new(responses,
					    json_pack("[O,o,O]", json_array_get(call, 0), arguments,
						      json_array_get(call, 2)));
		buf_free(&why);
	}
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
	struct jmap_problem problem;
	unsigned using = 0;
	json_t *request =
		jmap_parse(span_of(bytes == 0 ? (const void *)"" : data, bytes), &using, &problem);

	if (request == NULL) {
		if (problem.type == NULL)
			abort();
		buf_free(&problem.why);
		return 0;
	}
	json_t *responses = json_array();

	play(json_object_get(request, "methodCalls"), responses);
	/* A character may be written as "\u0001". */
	if (check_text(responses) > 8 * (bytes + JMAP_REFERENCES_MAX_BYTES))
		abort();
	json_decref(responses);
	json_decref(request);
	return 0;
}
