#include "storage/base/huge_pool.h"

#include "storage/base/clock.h"
#include "storage/base/mem.h"

#include <assert.h>
#include <pthread.h>
#include <sanitizer/asan_interface.h>
#include <sys/mman.h>

enum { PAGE_BLOCKS = HUGE_PAGE_BYTES / HUGE_BLOCK_BYTES, ALL_FREE = (1 << PAGE_BLOCKS) - 1 };

struct huge_page {
	char *at;
	uint32_t free; /* a bit for each block */
	uint64_t used_ms;
};

/* Blocks come from the first page that has one, so the last pages become free. The number of pages
 * is bounded by PENDING_MAX_BYTES and by what uploads may have under way. */
static struct {
	pthread_mutex_t lock;
	struct huge_page *pages;
	size_t count;
} pool = { .lock = PTHREAD_MUTEX_INITIALIZER };

/* Twice as much is mapped, and all around the aligned part is given back. */
static char *map_page(void)
{
	char *all = mmap(NULL, 2 * HUGE_PAGE_BYTES, PROT_READ | PROT_WRITE,
			 MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);

	if (all == MAP_FAILED)
		mem_exhausted();
	size_t before = -(uintptr_t)all % HUGE_PAGE_BYTES;
	char *at = all + before;

	if (before > 0)
		(void)munmap(all, before);
	(void)munmap(at + HUGE_PAGE_BYTES, HUGE_PAGE_BYTES - before);
	(void)madvise(at, HUGE_PAGE_BYTES, MADV_HUGEPAGE);
	ASAN_POISON_MEMORY_REGION(at, HUGE_PAGE_BYTES);
	return at;
}

static struct huge_page *page_with_room(void)
{
	for (size_t i = 0; i < pool.count; i++)
		if (pool.pages[i].free != 0)
			return &pool.pages[i];
	pool.pages = mem_resize(pool.pages, pool.count + 1, sizeof(pool.pages[0]));
	pool.pages[pool.count] = (struct huge_page){ .at = map_page(), .free = ALL_FREE };
	return &pool.pages[pool.count++];
}

void *huge_take(void)
{
	pthread_mutex_lock(&pool.lock);
	struct huge_page *p = page_with_room();
	size_t i = (size_t)__builtin_ctz(p->free);
	char *block = p->at + i * HUGE_BLOCK_BYTES;

	p->free &= ~(1u << i);
	pthread_mutex_unlock(&pool.lock);
	ASAN_UNPOISON_MEMORY_REGION(block, HUGE_BLOCK_BYTES);
	return block;
}

static struct huge_page *page_at(const char *at)
{
	size_t i = 0;

	while (i < pool.count && pool.pages[i].at != at)
		i++;
	assert(i < pool.count);
	return &pool.pages[i];
}

void huge_give(void *block)
{
	size_t offset = (uintptr_t)block % HUGE_PAGE_BYTES;
	uint32_t bit = 1u << offset / HUGE_BLOCK_BYTES;

	ASAN_POISON_MEMORY_REGION(block, HUGE_BLOCK_BYTES);
	pthread_mutex_lock(&pool.lock);
	struct huge_page *p = page_at((char *)block - offset);

	assert((p->free & bit) == 0);
	p->free |= bit;
	p->used_ms = clock_boot_ms();
	pthread_mutex_unlock(&pool.lock);
}

size_t huge_trim(uint64_t now_ms)
{
	size_t kept = 0;

	pthread_mutex_lock(&pool.lock);
	for (size_t i = 0; i < pool.count; i++) {
		struct huge_page p = pool.pages[i];

		if (i == 0 || p.free != ALL_FREE || now_ms < p.used_ms + HUGE_KEEP_MILLISECONDS) {
			pool.pages[kept++] = p;
			continue;
		}
		ASAN_UNPOISON_MEMORY_REGION(p.at, HUGE_PAGE_BYTES);
		(void)munmap(p.at, HUGE_PAGE_BYTES);
	}
	pool.count = kept;
	pthread_mutex_unlock(&pool.lock);
	return kept;
}
