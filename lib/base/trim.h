/* Thread: any. */
#ifndef ROOST_BASE_TRIM_H
#define ROOST_BASE_TRIM_H

/* Returns freed memory to the system, with glibc's allocator or with jemalloc. */
void mem_trim(void);

#endif
