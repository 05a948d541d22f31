#include "server/net/tls_doubts.h"

#include <openssl/core_names.h>
#include <openssl/x509v3.h>

/* Returns NID_undef unless the key names an elliptic curve. */
static int named_curve_of(const X509 *leaf)
{
	const EVP_PKEY *key = X509_get0_pubkey(leaf);
	char name[64];
	int is_explicit = 0;

	if (key == NULL || EVP_PKEY_get_group_name(key, name, sizeof(name), NULL) != 1)
		return NID_undef;
	(void)EVP_PKEY_get_int_param(key, OSSL_PKEY_PARAM_EC_DECODED_FROM_EXPLICIT_PARAMS,
				     &is_explicit);
	return is_explicit != 0 ? NID_undef : OBJ_sn2nid(name);
}

static int key_type_of(const X509 *leaf)
{
	const EVP_PKEY *key = X509_get0_pubkey(leaf);

	return key == NULL ? EVP_PKEY_NONE : EVP_PKEY_get_base_id(key);
}

bool tls_key_suits_clients(const X509 *leaf)
{
	int curve = named_curve_of(leaf);

	return key_type_of(leaf) == EVP_PKEY_RSA || curve == NID_X9_62_prime256v1 ||
	       curve == NID_secp384r1 || curve == NID_secp521r1;
}

bool tls_hides_other_type(X509 *used, const X509 *other)
{
	if (key_type_of(used) == key_type_of(other))
		return false;
	GENERAL_NAMES *names = X509_get_ext_d2i(other, NID_subject_alt_name, NULL, NULL);
	bool hides = false;

	for (int i = 0; !hides && i < sk_GENERAL_NAME_num(names); i++) {
		const GENERAL_NAME *name = sk_GENERAL_NAME_value(names, i);

		hides = name->type == GEN_DNS &&
			X509_check_host(used, (const char *)ASN1_STRING_get0_data(name->d.dNSName),
					(size_t)ASN1_STRING_length(name->d.dNSName), 0, NULL) == 1;
	}
	GENERAL_NAMES_free(names);
	return hides;
}

const char *tls_doubt_about(X509 *leaf, const STACK_OF(X509) * chain)
{
	bool has_issuer = X509_self_signed(leaf, 0) == 1;

	if (!tls_key_suits_clients(leaf))
		return TLS_UNSUITABLE_KEY;
	for (int i = 0; i < sk_X509_num(chain); i++) {
		X509 *next = sk_X509_value(chain, i);

		if (tls_hides_other_type(leaf, next))
			return "the chain contains a certificate for the same name with another "
			       "type of key; only the first is used";
		has_issuer = has_issuer || X509_check_issued(next, leaf) == X509_V_OK;
	}
	if (!has_issuer)
		return "the chain is missing, so clients may reject the certificate; append its "
		       "issuer's certificate, as in fullchain.pem";
	if (named_curve_of(leaf) == NID_secp521r1)
		return "Chrome and Android reject the curve P-521; use P-256 or P-384";
	return NULL;
}
