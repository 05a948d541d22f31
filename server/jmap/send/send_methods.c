#include "server/jmap/send/send_methods.h"

#include "server/jmap/call/set.h"

#include <glib.h>

static const struct object_rules *rules_of(const struct jmap_call *c)
{
	if (c->method->needs == JMAP_VACATION)
		return &vacation_rules;
	return g_str_has_prefix(c->method->name, identity_type.name) ? &identity_rules
								     : &submission_rules;
}

static void get(struct jmap_call *c)
{
	object_call_get(c, rules_of(c));
}

static void changes(struct jmap_call *c)
{
	object_changes(c, rules_of(c));
}

static void set(struct jmap_call *c)
{
	object_set(c, rules_of(c));
}

static const struct jmap_argument submission_set_arguments[] = {
	{ "accountId", JMAP_ACCOUNT, true },
	{ "ifInState", JMAP_STRING, false },
	{ "create", JMAP_OBJECT, false },
	{ "update", JMAP_OBJECT, false },
	{ "destroy", JMAP_STRINGS, false },
	{ "onSuccessUpdateEmail", JMAP_OBJECT, false },
	{ "onSuccessDestroyEmail", JMAP_IDS, false },
	{ NULL, JMAP_ANY, false },
};

const struct jmap_method jmap_send_methods[] = {
	{ "Identity/get", JMAP_SUBMISSION, get_arguments, get },
	{ "Identity/changes", JMAP_SUBMISSION, changes_arguments, changes },
	{ "Identity/set", JMAP_SUBMISSION, set_arguments, set },
	{ "EmailSubmission/get", JMAP_SUBMISSION, get_arguments, get },
	{ "EmailSubmission/changes", JMAP_SUBMISSION, changes_arguments, changes },
	{ "EmailSubmission/query", JMAP_SUBMISSION, few_query_arguments, jmap_submission_query },
	{ "EmailSubmission/queryChanges", JMAP_SUBMISSION, few_query_changes_arguments,
	  jmap_submission_query_changes },
	{ "EmailSubmission/set", JMAP_SUBMISSION, submission_set_arguments, jmap_submission_set },
	{ "VacationResponse/get", JMAP_VACATION, get_arguments, get },
	{ "VacationResponse/set", JMAP_VACATION, set_arguments, set },
	{ NULL, 0, NULL, NULL },
};
