#include "server/push/p256.h"

#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/obj_mac.h>
#include <stdlib.h>
#include <string.h>

/* Like the rest of the server, this ends the process if there is no memory. */
static void must(bool has_worked)
{
	if (!has_worked)
		abort();
}

static EC_GROUP *new_curve(void)
{
	EC_GROUP *curve = EC_GROUP_new_by_curve_name(NID_X9_62_prime256v1);

	must(curve != NULL);
	return curve;
}

/* Returns NULL if the bytes are not a point. OpenSSL checks that it is on the curve. */
static EC_POINT *read_point(const EC_GROUP *curve, struct span bytes)
{
	if (bytes.bytes != P256_POINT_BYTES || bytes.at[0] != POINT_CONVERSION_UNCOMPRESSED)
		return NULL;
	EC_POINT *point = EC_POINT_new(curve);

	must(point != NULL);
	if (EC_POINT_oct2point(curve, point, (const uint8_t *)bytes.at, bytes.bytes, NULL) == 1)
		return point;
	ERR_clear_error(); /* this thread's TLS connections would find the error */
	EC_POINT_free(point);
	return NULL;
}

/* Multiplies `point`, or the generator if that is NULL. */
static void multiply(const EC_GROUP *curve, const EC_POINT *point, const uint8_t *secret,
		     uint8_t ret[static P256_POINT_BYTES])
{
	BIGNUM *n = BN_bin2bn(secret, P256_SECRET_BYTES, NULL);
	EC_POINT *product = EC_POINT_new(curve);

	must(n != NULL && product != NULL);
	BN_set_flags(n, BN_FLG_CONSTTIME);
	must(EC_POINT_mul(curve, product, point == NULL ? n : NULL, point, point == NULL ? NULL : n,
			  NULL) == 1);
	must(EC_POINT_point2oct(curve, product, POINT_CONVERSION_UNCOMPRESSED, ret,
				P256_POINT_BYTES, NULL) == P256_POINT_BYTES);
	EC_POINT_clear_free(product);
	BN_clear_free(n);
}

void p256_complete(struct p256_key *key)
{
	EC_GROUP *curve = new_curve();

	multiply(curve, NULL, key->secret, key->point);
	EC_GROUP_free(curve);
}

/* The secret must be above 0 and below the order of the curve. */
void p256_from_seed(const uint8_t seed[static P256_SECRET_BYTES], struct p256_key *ret)
{
	memcpy(ret->secret, seed, P256_SECRET_BYTES);
	ret->secret[0] = (uint8_t)((ret->secret[0] & 0x7f) | 0x40);
	p256_complete(ret);
}

bool p256_is_point(struct span bytes)
{
	EC_GROUP *curve = new_curve();
	EC_POINT *point = read_point(curve, bytes);
	bool is_point = point != NULL;

	EC_POINT_free(point);
	EC_GROUP_free(curve);
	return is_point;
}

bool p256_agree(const struct p256_key *own, struct span peer, uint8_t ret[static P256_SECRET_BYTES])
{
	EC_GROUP *curve = new_curve();
	EC_POINT *point = read_point(curve, peer);
	uint8_t product[P256_POINT_BYTES];
	bool is_point = point != NULL;

	if (is_point) {
		multiply(curve, point, own->secret, product);
		memcpy(ret, product + 1, P256_SECRET_BYTES);
		explicit_bzero(product, sizeof(product));
	}
	EC_POINT_free(point);
	EC_GROUP_free(curve);
	return is_point;
}
