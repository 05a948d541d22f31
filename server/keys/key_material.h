/* key_material.h: generates DKIM keys, and converts uploaded keys and certificates into rows.
 * Thread: any that may block. */
#ifndef SERVER_KEYS_KEY_MATERIAL_H
#define SERVER_KEYS_KEY_MATERIAL_H

#include "proto/row.pb-c.h"
#include "storage/base/arena.h"

/* Returns a new key in `a`. This takes up to a second. */
Tm__DkimKey *dkim_key_generate(struct arena *a);
/* Validates a key in PEM and its selector, and sets *ret to a key in `a`. Returns NULL, or a
 * constant that describes the mistake. This takes up to a second. */
const char *dkim_key_parse(const char *domain, const char *selector, const char *pem,
			   struct arena *a, Tm__DkimKey **ret);
/* Returns false if the names of the domain's DKIM records would be too long for the DNS. */
bool dkim_fits_domain(const char *domain);

/* Validates the PEM texts, and fills *ret from `a`. Returns NULL, or a constant that describes the
 * mistake. It checks neither who owns the names nor who has issued the certificate. */
const char *certificate_row_parse(const char *certificates, const char *key, struct arena *a,
				  Tm__CertificateRow *ret);
/* Applies tls_doubt_about() to a row. */
const char *certificate_row_doubt(const Tm__CertificateRow *row);
/* Returns true if tls_hides_other_type() holds for any of the others. */
bool certificate_row_hides_other_type(const Tm__CertificateRow *used,
				      const Tm__CertificateRow *const *others, size_t count);

#endif
