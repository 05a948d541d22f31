/* random.h: unpredictable bytes from the kernel. Thread: any. */
#ifndef STORAGE_BASE_RANDOM_H
#define STORAGE_BASE_RANDOM_H

#include <stddef.h>

/* Fills at most 256 bytes. Aborts if the kernel cannot, because ids and secrets rely on it. */
void random_fill(void *to, size_t bytes);

#endif
