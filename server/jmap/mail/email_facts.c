#include "server/jmap/mail/email_facts.h"

#include "server/jmap/form/blob.h"
#include "server/jmap/form/ids.h"
#include "server/jmap/form/keyword.h"
#include "server/jmap/form/utc_date.h"

static json_t *mailboxes_json(partition_id p, const Tm__Email *e)
{
	json_t *all = json_object();
	char id[JMAP_ID_BYTES];

	for (size_t i = 0; i < e->n_places; i++)
		(void)json_object_set_new(all, jmap_mailbox_id(p, e->places[i]->mailbox, id),
					  json_true());
	return all;
}

static json_t *email_blob_json(const Tm__Email *e)
{
	struct jmap_blob b = { .part_count = 0 };
	struct buf id = { 0 };

	memcpy(b.mail.b, e->guid.data, sizeof(b.mail.b));
	jmap_blob_put_id(&b, &id);
	json_t *j = json_stringn(id.at, id.bytes);
	buf_free(&id);
	return j;
}

json_t *email_facts(partition_id p, const Tm__Email *e, unsigned want)
{
	json_t *email = json_object();
	char id[JMAP_ID_BYTES];

	(void)json_object_set_new(email, "id", json_string(jmap_email_id(e->guid.data, id)));
	if ((want & EMAIL_BLOB_ID) != 0)
		(void)json_object_set_new(email, "blobId", email_blob_json(e));
	if ((want & EMAIL_THREAD_ID) != 0)
		(void)json_object_set_new(email, "threadId",
					  json_string(jmap_thread_id(e->thread, id)));
	if ((want & EMAIL_MAILBOX_IDS) != 0)
		(void)json_object_set_new(email, "mailboxIds", mailboxes_json(p, e));
	if ((want & EMAIL_KEYWORDS) != 0)
		(void)json_object_set_new(email, "keywords",
					  keywords_json(e->system, e->keywords, e->n_keywords));
	if ((want & EMAIL_SIZE) != 0)
		(void)json_object_set_new(email, "size", json_integer((json_int_t)e->size));
	if ((want & EMAIL_RECEIVED_AT) != 0)
		(void)json_object_set_new(email, "receivedAt", utc_date_json(e->received));
	return email;
}
