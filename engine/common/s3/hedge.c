#include "engine/common/s3/hedge.h"

#include <math.h>

enum { DOUBLING = 1600, STEP = 200, STRETCH_MAX = 8 * DOUBLING };

/* The stretch rests where `relax` of STEP + relax requests are doubled in vain. Writes are few and a whole stage waits for each. */
static const struct {
	double latency_ms, bytes_a_ms, factor;
	int relax;
} models[] = {
	[S3_READ] = { S3_LINK_LATENCY_MS, S3_LINK_BYTES_A_MS, 3, 1 },
	[S3_SEND] = { 50, S3_LINK_BYTES_A_MS, 2, 10 },
	[S3_ANSWER] = { 50, 2 * S3_LINK_BYTES_A_MS, 2, 80 },
};

int64_t s3_link_allowed_ms(struct s3_link *l, enum s3_clock clock, int64_t bytes)
{
	int sharing = clock == S3_READ ? l->reads : clock == S3_SEND ? l->writes : 1;
	double expected = models[clock].latency_ms +
	                  (double)bytes * fmax(sharing, 1) / models[clock].bytes_a_ms;
	return (int64_t)(expected * models[clock].factor *
	                 exp2((double)l->stretch[clock] / (double)DOUBLING));
}

void s3_link_learn(struct s3_link *l, enum s3_clock clock, bool in_vain)
{
	int next = l->stretch[clock] + (in_vain ? STEP : -models[clock].relax);
	l->stretch[clock] = next < 0             ? 0
	                    : next > STRETCH_MAX ? STRETCH_MAX
	                                         : next; /* of two at once, one may be lost */
}
