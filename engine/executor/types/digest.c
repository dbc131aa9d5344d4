#include "engine/executor/types/digest.h"

#include <math.h>

enum { VERSION = 1, INSERTION_MAX = 40, DIGITS = 4, RADIX = 256 };

/* Compression leaves little more than twice that many centroids, and usually about half of that. */
static const struct limits {
	double compression;
	size_t encoded, buffered;
} LIMITS[] = { [false] = { 900, 2048, 8192 }, [true] = { 10000, 20480, 32768 } };

void duck_digest_release(struct duck_digest *d)
{
	vec_free(&d->centroids);
}

/* Has the order of the means. */
static inline uint64_t key_of(const struct duck_centroid *c)
{
	uint64_t bits = 0;
	memcpy(&bits, &c->mean, sizeof(bits));
	return bits >> 63 ? ~bits : bits | 1ULL << 63;
}

static void insertion_sort(struct duck_centroid *all, size_t n)
{
	for (size_t i = 1; i < n; i++) {
		const struct duck_centroid c = all[i];
		size_t at = i;
		for (; at && all[at - 1].mean > c.mean; at--)
			all[at] = all[at - 1];
		all[at] = c;
	}
}

/* A radix sort by the 32 bits of the key from `shift` on. */
static void radix_sort(struct duck_centroid *all, struct duck_centroid *spare, size_t n,
                       unsigned shift)
{
	uint32_t next[DIGITS][RADIX] = { 0 };
	struct duck_centroid *from = all, *to = spare;
	for (size_t i = 0; i < n; i++) {
		const uint64_t key = key_of(&all[i]) >> shift;
		next[0][key % RADIX]++;
		next[1][(key >> 8) % RADIX]++;
		next[2][(key >> 16) % RADIX]++;
		next[3][(key >> 24) % RADIX]++;
	}
	for (size_t digit = 0; digit < DIGITS; digit++, shift += 8) {
		if (next[digit][(key_of(from) >> shift) % RADIX] == n)
			continue;
		for (uint32_t i = 0, before = 0; i < RADIX; i++) {
			before += next[digit][i];
			next[digit][i] = before - next[digit][i];
		}
		for (size_t i = 0; i < n; i++)
			to[next[digit][(key_of(&from[i]) >> shift) % RADIX]++] = from[i];
		to = from;
		from = from == all ? spare : all;
	}
	if (from != all)
		memcpy(all, from, n * sizeof(*all));
}

/* The upper half of a key decides most of the order, so only runs that share it are sorted further. */
static void sort(struct duck_centroid *all, size_t n)
{
	if (n <= INSERTION_MAX) {
		insertion_sort(all, n);
		return;
	}
	autofree struct duck_centroid *spare = xreallocarray(NULL, n, sizeof(*spare));
	radix_sort(all, spare, n, 32);
	for (size_t first = 0, end = 1; first < n; first = end++) {
		while (end < n && key_of(&all[end]) >> 32 == key_of(&all[first]) >> 32)
			end++;
		if (end - first > INSERTION_MAX)
			radix_sort(all + first, spare, end - first, 0);
		else if (end - first > 1)
			insertion_sort(all + first, end - first);
	}
}

static double weight_of(const struct duck_centroid *all, size_t n)
{
	double total = 0;
	for (size_t i = 0; i < n; i++)
		total += all[i].weight;
	return total;
}

static double between(double low, double high, double share)
{
	const double value = low * (1 - share) + high * share;
	return value < low ? low : value > high ? high : value;
}

/* One centroid in place of these, which are sorted. */
static struct duck_centroid merged(const struct duck_centroid *all, size_t n, double weight)
{
	const double low = all->mean, high = all[n - 1].mean, share = 1 / weight;
	double mean = 0;
	for (size_t i = 0; i < n; i++)
		mean += all[i].mean * (all[i].weight * share);
	return (struct duck_centroid){ mean < low ? low : mean > high ? high : mean, weight };
}

/* A centroid spans one unit of the paper's scale function k1, compression / π · asin(2q - 1). The least and the greatest value
 * stay exact. */
static size_t compress(struct duck_centroid *all, size_t n, double compression)
{
	const double total = weight_of(all, n), sine = sin(M_PI / compression),
		     cosine = cos(M_PI / compression);
	sort(all, n);
	size_t kept = 1;
	double before = all->weight;
	for (size_t first = 1, end = 2; first < n; first = end++) {
		/* The sine of a sum of angles. */
		const double x = 2 * before / total - 1,
			     y = x < cosine ? x * cosine + sqrt(1 - x * x) * sine : 1,
			     room = (y + 1) / 2 * total - before;
		double weight = all[first].weight;
		for (; end + 1 < n && weight + all[end].weight <= room; end++)
			weight += all[end].weight;
		all[kept++] = merged(all + first, end - first, weight);
		before += weight;
	}
	return kept;
}

void duck_digest_add(struct duck_digest *d, double value, double weight)
{
	if (!isfinite(value))
		return;
	if (d->centroids.n == LIMITS[d->fine].buffered)
		d->centroids.n =
			compress(d->centroids.v, d->centroids.n, LIMITS[d->fine].compression);
	vec_push(&d->centroids, (struct duck_centroid){ value, weight });
}

bool duck_digest_merge(struct duck_digest *d, struct str bytes)
{
	struct duck_centroid c;
	if (bytes.len && (*bytes.p != VERSION || bytes.len % sizeof(c) != 1))
		return false;
	for (size_t at = 1; at < bytes.len; at += sizeof(c)) {
		memcpy(&c, bytes.p + at, sizeof(c));
		if (!isfinite(c.mean) || !(c.weight >= 1 && c.weight <= DUCK_DIGEST_WEIGHT_MAX))
			return false;
		duck_digest_add(d, c.mean, c.weight);
	}
	return true;
}

static struct duck_centroid *copy_of(const struct duck_digest *d)
{
	const size_t size = d->centroids.n * sizeof(*d->centroids.v);
	return memcpy(xmalloc(size), d->centroids.v, size);
}

void duck_digest_encode(const struct duck_digest *d, struct buf *out)
{
	size_t n = d->centroids.n;
	(void)buf_addc(out, VERSION);
	if (!n)
		return;
	autofree struct duck_centroid *all = copy_of(d);
	if (n > LIMITS[d->fine].encoded)
		n = compress(all, n, LIMITS[d->fine].compression);
	for (size_t i = 0; i < n; i++) /* so that the result can always be decoded */
		if (all[i].weight > DUCK_DIGEST_WEIGHT_MAX)
			all[i].weight = DUCK_DIGEST_WEIGHT_MAX;
	(void)buf_add(out, all, n * sizeof(*all));
}

struct str duck_digest_encode_single(double value, char out[DUCK_DIGEST_SINGLE])
{
	*out = VERSION;
	memcpy(out + 1, &(struct duck_centroid){ value, 1 }, sizeof(struct duck_centroid));
	return (struct str){ out, isfinite(value) ? DUCK_DIGEST_SINGLE : 1 };
}

double duck_digest_quantile(const struct duck_digest *d, double fraction)
{
	autofree struct duck_centroid *all = copy_of(d);
	sort(all, d->centroids.n);
	const struct duck_centroid *c = all, *last = c + d->centroids.n - 1;
	double rank = fraction * weight_of(all, d->centroids.n), center = c->weight / 2;
	for (; c < last; c++) {
		double step = (c->weight + c[1].weight) / 2;
		if (rank < center + step)
			return between(c->mean, c[1].mean, fmax(rank - center, 0) / step);
		center += step;
	}
	return last->mean;
}
