/* A FIFO concurrency limit for planning.
 *
 * A holder stops counting after ADMIT_GATE_MS, so a wait for object storage blocks no other session.
 * Thread: safe; admit_gate_enter() blocks. */
#ifndef ROOST_ENGINE_SCHEDULER_ADMIT_LIMITER_H
#define ROOST_ENGINE_SCHEDULER_ADMIT_LIMITER_H

#include <stdbool.h>
#include <stdint.h>

enum { ADMIT_GATE_MS = 1000 };

struct admit_gate;
struct admit_gate *admit_gate_new(unsigned width);
void admit_gate_free(struct admit_gate *g);
/* The pass to leave with; 0: cancelled (may be NULL) said so. */
uint64_t admit_gate_enter(struct admit_gate *g, bool (*cancelled)(void *arg), void *arg);
void admit_gate_leave(struct admit_gate *g, uint64_t pass);

#endif
