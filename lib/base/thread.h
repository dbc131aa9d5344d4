/* Threads without handles. */
#ifndef ROOST_BASE_THREAD_H
#define ROOST_BASE_THREAD_H

#include <stddef.h>

/* Nobody waits for it. stack_bytes 0: the system's default. 0 or a negative errno: then run was not called. */
int thread_detached(void *(*run)(void *arg), void *arg, size_t stack_bytes);

/* Runs job(arg, 0 … n-1) on at most `threads` threads, this one among them; returns when all have ended. */
void thread_each(size_t n, unsigned threads, void (*job)(void *arg, size_t i), void *arg);

#endif
