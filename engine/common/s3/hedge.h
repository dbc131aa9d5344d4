/* Request hedging: how long a request to object storage may take before a duplicate is sent.
 *
 * The model is Starling's (Perron et al., SIGMOD 2020, section 5): latency + bytes * requests in flight / throughput, times a
 * factor. The paper divides by the requests, which would make a busy link duplicate all of them. Useless duplicates raise the
 * factor, so that a store slower than AWS S3 does not get every request twice.
 * Thread: safe. A zeroed struct is a new link. */
#ifndef ROOST_ENGINE_COMMON_S3_HEDGE_H
#define ROOST_ENGINE_COMMON_S3_HEDGE_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

enum { S3_LINK_LATENCY_MS = 15, S3_LINK_BYTES_A_MS = 150000 };

enum s3_clock {
	S3_READ,
	S3_SEND,   /* a write, until its body is sent */
	S3_ANSWER, /* and from then on */
	S3_CLOCKS,
};

struct s3_link {
	atomic_int reads, writes; /* under way */
	atomic_int stretch[S3_CLOCKS];
};

int64_t s3_link_allowed_ms(struct s3_link *l, enum s3_clock clock, int64_t bytes);
/* A request has ended; in_vain: this clock sent a second one, and the first was faster still. */
void s3_link_learn(struct s3_link *l, enum s3_clock clock, bool in_vain);

#endif
