#include "engine/common/exchange/partials.h"

#include <string.h>
#include <sys/param.h>

#include "engine/common/exchange/block.h"

enum { SLOTS_PER_ROW = 2, AHEAD = 32, DECIMAL_DIGITS_MAX = 38 };
enum role { KEY, SUM, LEAST, GREATEST, REAL_SUM, UNSUPPORTED };

struct column {
	enum role role;
	size_t width;
	uint8_t *data, *validity;
};

struct xchg_partials {
	/* By the low bits of a key: 1 + the latest group with them. Scans return keys in order, so access is mostly sequential. */
	uint32_t *slots;
	size_t n_slots, groups, capacity, key, n_columns;
	struct column columns[];
};

static enum role role_of(const struct xchg_column *c, const char *name)
{
	const bool integer = c->type >= XCHG_TINYINT && c->type <= XCHG_BIGINT;
	if (strcmp(name, "key") == 0)
		return integer || c->type == XCHG_DATE ? KEY : UNSUPPORTED;
	if (strcmp(name, "sum") == 0 && c->type == XCHG_DOUBLE)
		return REAL_SUM;
	if (strcmp(name, "sum") == 0)
		return c->type == XCHG_BIGINT || c->type == XCHG_HUGEINT ||
		                       (c->type == XCHG_DECIMAL &&
		                        c->precision == DECIMAL_DIGITS_MAX)
		               ? SUM
		               : UNSUPPORTED;
	if (!integer && c->type != XCHG_DECIMAL && c->type != XCHG_DATE &&
	    c->type != XCHG_TIMESTAMP)
		return UNSUPPORTED;
	return strcmp(name, "min") == 0 ? LEAST : strcmp(name, "max") == 0 ? GREATEST : UNSUPPORTED;
}

struct xchg_partials *xchg_partials_new(const struct xchg_column *columns, const char *const *roles,
                                        size_t n, uint64_t rows, size_t max_bytes)
{
	autofree struct xchg_partials *p = xcalloc(1, sizeof(*p) + n * sizeof(*p->columns));
	size_t keys = 0, row_bytes = 1 + n / 8;
	for (size_t i = 0; i < n; i++) {
		struct column *c = &p->columns[p->n_columns++];
		*c = (struct column){ role_of(&columns[i], roles[i]),
			              .width = xchg_width(&columns[i]) };
		if (c->role == UNSUPPORTED)
			return NULL;
		p->key = c->role == KEY ? i : p->key;
		keys += c->role == KEY;
		row_bytes += c->width;
	}
	if (keys != 1 || rows >= UINT32_MAX)
		return NULL;
	p->capacity = MIN(rows, max_bytes / 2 / row_bytes);
	p->n_slots = 1;
	while (p->n_slots < SLOTS_PER_ROW * rows && p->n_slots * sizeof(*p->slots) <= max_bytes / 4)
		p->n_slots *= 2;
	p->slots = xmalloc(p->n_slots * sizeof(*p->slots));
	/* With calloc(), to which memset() would compile, a page faults when it is read and again when it is written. */
	explicit_bzero(p->slots, p->n_slots * sizeof(*p->slots));
	for (struct column *c = p->columns; c < p->columns + n; c++) {
		c->data = xcalloc(p->capacity + 1, c->width);
		c->validity = xcalloc(p->capacity / 8 + 1, 1);
	}
	return TAKE_PTR(p);
}

void xchg_partials_free(struct xchg_partials *p)
{
	if (!p)
		return;
	for (size_t i = 0; i < p->n_columns; i++) {
		free(p->columns[i].data);
		free(p->columns[i].validity);
	}
	free(p->slots);
	free(p);
}

#define INLINE static inline __attribute__((always_inline))
/* Compiles f for each of the common widths. */
#define BY_WIDTH(width, f, ...)               \
	((width) == 4    ? f(4, __VA_ARGS__)  \
	 : (width) == 8  ? f(8, __VA_ARGS__)  \
	 : (width) == 16 ? f(16, __VA_ARGS__) \
	                 : f(width, __VA_ARGS__))

INLINE __int128 load(size_t width, const uint8_t *data, size_t row)
{
	__int128 wide;
	if (width == sizeof(wide)) {
		memcpy(&wide, data + row * width, sizeof(wide));
		return wide;
	}
	const size_t unused = 64 - 8 * width;
	uint64_t bits = 0;
	memcpy(&bits, data + row * width, MIN(width, sizeof(bits)));
	return (int64_t)(bits << unused) >> unused;
}

INLINE void store(size_t width, struct column c, size_t row, __int128 value)
{
	const uint64_t low = (uint64_t)value, high = (uint64_t)(value >> 64);
	memcpy(c.data + row * width, &low, MIN(width, sizeof(low)));
	if (width > sizeof(low))
		memcpy(c.data + row * width + sizeof(low), &high, sizeof(high));
	c.validity[row / 8] |= (uint8_t)(1U << row % 8);
}

INLINE bool find_groups(size_t width, struct xchg_partials *p, const struct xchg_block *b,
                        uint32_t *out)
{
	const struct column c = p->columns[p->key];
	const struct xchg_vector v = b->columns[p->key];
	for (uint32_t i = 0; i < b->rows; i++) {
		const __int128 key = load(width, v.data, i);
		const bool valid = xchg_bit(v.validity, i);
		uint32_t *slot = &p->slots[(size_t)key & (p->n_slots - 1)];
		__builtin_prefetch(
			&p->slots[(size_t)load(width, v.data, MIN(i + AHEAD, b->rows - 1)) &
		                  (p->n_slots - 1)]);
		if (valid && *slot && load(width, c.data, *slot - 1) == key) {
			out[i] = *slot - 1;
			continue;
		}
		if (p->groups == p->capacity)
			return false;
		out[i] = (uint32_t)p->groups++;
		if (valid) {
			*slot = out[i] + 1;
			store(width, c, out[i], key);
		}
	}
	return true;
}

static int64_t add_reals(int64_t a, int64_t b)
{
	union {
		int64_t bits;
		double real;
	} x = { a }, y = { b };
	x.real += y.real;
	return x.bits;
}

INLINE bool merge(size_t width, struct column c, struct xchg_vector v, const uint32_t *groups,
                  uint32_t rows)
{
	/* Below 10^38 for a decimal. */
	const __int128 most = (__int128)1 << (8 * width - 2);
	for (uint32_t i = 0; i < rows; i++) {
		if (!xchg_bit(v.validity, i))
			continue;
		const bool known = xchg_bit(c.validity, groups[i]);
		const __int128 old = known ? load(width, c.data, groups[i]) : 0;
		__int128 value = load(width, v.data, i);
		if (c.role == SUM) {
			if (__builtin_add_overflow(old, value, &value) || value > most ||
			    value < -most)
				return false;
		} else if (known) {
			value = c.role == REAL_SUM ? add_reals((int64_t)old, (int64_t)value)
			        : c.role == LEAST  ? MIN(old, value)
			                           : MAX(old, value);
		}
		store(width, c, groups[i], value);
	}
	return true;
}

bool xchg_partials_add(struct xchg_partials *p, const struct xchg_block *b)
{
	uint32_t groups[XCHG_BLOCK_ROWS] = { 0 };
	bool fits = b->rows <= XCHG_BLOCK_ROWS &&
	            BY_WIDTH(p->columns[p->key].width, find_groups, p, b, groups);
	for (size_t i = 0; fits && i < p->n_columns; i++)
		fits = i == p->key || BY_WIDTH(p->columns[i].width, merge, p->columns[i],
		                               b->columns[i], groups, b->rows);
	return fits;
}

size_t xchg_partials_rows(const struct xchg_partials *p)
{
	return p->groups;
}

struct xchg_vector xchg_partials_column(const struct xchg_partials *p, size_t column, size_t first)
{
	const struct column *c = &p->columns[column];
	return (struct xchg_vector){ c->validity + first / 8, c->data + first * c->width, NULL };
}
