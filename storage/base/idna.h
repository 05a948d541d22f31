/* idna.h: converts between the two spellings of an international domain name, bücher.example and
 * xn--bcher-kva.example. The rules are those of IDNA2008 with the nontransitional mapping of
 * UTS 46, so faß.example and fass.example are different domains. Pure; thread: any. */
#ifndef STORAGE_BASE_IDNA_H
#define STORAGE_BASE_IDNA_H

#include <stdbool.h>

/* Returns the ASCII spelling of a UTF-8 domain, for g_free(). An ASCII domain is returned
 * unchanged. Returns NULL if the domain is not ASCII and has no valid ASCII spelling. */
char *idna_to_ascii(const char *domain);

/* Returns the address with its domain in ASCII where possible, for g_free(). Otherwise a message
 * needs SMTPUTF8, and bounces at every server without that extension. */
char *idna_address_to_ascii(const char *address);

/* Returns the lowercase Unicode spelling of a domain in either spelling, for g_free(). Returns NULL
 * if the domain is not valid, for example if an "xn--" label is not the encoding of any label. */
char *idna_to_unicode(const char *domain);

/* Returns true if the two domains differ at most in case and spelling. */
bool idna_same(const char *a, const char *b);

#endif
