/* PERCENTILE values: a merging t-digest (Dunning and Ertl, 2019), which keeps up to 2,048 numbers as they are. A zeroed struct is empty.
 * A fine digest has the compression of StarRocks' percentile_approx, 10,000, and keeps ten times as many; it is never stored.
 * Thread: one owner. */
#ifndef ROOST_ENGINE_EXECUTOR_TYPES_DIGEST_H
#define ROOST_ENGINE_EXECUTOR_TYPES_DIGEST_H

#include "lib/base/buf.h"
#include "lib/base/vec.h"

#define DUCK_DIGEST_WEIGHT_MAX 0x1p62
enum { DUCK_DIGEST_SINGLE = 17 };

struct duck_centroid {
	double mean, weight;
};

struct duck_digest {
	VEC(struct duck_centroid) centroids;
	bool fine;
};
void duck_digest_release(struct duck_digest *d);
#define _cleanup_digest_ _cleanup_(duck_digest_release)

/* Ignores a value that is not finite. The weight is positive, and at most DUCK_DIGEST_WEIGHT_MAX. */
void duck_digest_add(struct duck_digest *d, double value, double weight);
/* Adds the numbers of an encoded value. False: it is malformed. */
bool duck_digest_merge(struct duck_digest *d, struct str bytes);
void duck_digest_encode(const struct duck_digest *d, struct buf *out);
struct str duck_digest_encode_single(double value, char out[DUCK_DIGEST_SINGLE]);
/* Interpolates between the centroids' centers, as StarRocks does. d is not empty, and fraction is from 0 to 1. */
double duck_digest_quantile(const struct duck_digest *d, double fraction);

#endif
