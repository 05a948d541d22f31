/* mem.h: allocation that does not fail: the bounds of limits.h keep memory finite, not malloc, so
 * running out of it ends the process (as in buf.h). Free with free(). Any thread. */
#ifndef STORAGE_BASE_MEM_H
#define STORAGE_BASE_MEM_H

#include <stdlib.h>
#include <string.h>

/* Ends the process because an allocation has failed. */
_Noreturn void mem_exhausted(void);
/* Sets the function that mem_exhausted() calls first. It must not allocate. Call this before any
 * thread starts. */
void mem_on_exhausted(void (*report)(void));

/* Not cleared. */
static inline void *mem_alloc(size_t bytes)
{
	void *p = malloc(bytes > 0 ? bytes : 1);

	if (p == NULL)
		mem_exhausted();
	return p;
}

/* Cleared. */
static inline void *mem_zalloc(size_t count, size_t bytes)
{
	void *p = calloc(count > 0 ? count : 1, bytes > 0 ? bytes : 1);

	if (p == NULL)
		mem_exhausted();
	return p;
}

/* Cleared; `bytes` is a multiple of `alignment`. */
static inline void *mem_aligned(size_t alignment, size_t bytes)
{
	void *p = aligned_alloc(alignment, bytes);

	if (p == NULL)
		mem_exhausted();
	return memset(p, 0, bytes);
}

static inline void *mem_resize(void *p, size_t count, size_t bytes)
{
	void *q = reallocarray(p, count > 0 ? count : 1, bytes);

	if (q == NULL)
		mem_exhausted();
	return q;
}

/* Of at most `bytes` characters. */
static inline char *mem_strndup(const char *text, size_t bytes)
{
	char *copy = strndup(text, bytes);

	if (copy == NULL)
		mem_exhausted();
	return copy;
}

static inline char *mem_strdup(const char *text)
{
	return mem_strndup(text, strlen(text));
}

#endif
