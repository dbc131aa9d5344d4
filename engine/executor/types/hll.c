#include "engine/executor/types/hll.h"

#include <math.h>

#include "engine/common/colstats/ndv.h"

enum { EMPTY, HASHES, SPARSE, FULL };
enum {
	BITS = 14,
	REGISTERS = DUCK_HLL_REGISTERS,
	RUN_MAX = 64 - BITS + 1,
	CODE_RUNS = 64,
	CODE_STARROCKS = 0, /* leads an array that has StarRocks' hash function */
	HASHES_MAX = 160,
	SPARSE_MAX = 4096
};

static void clear(struct duck_hll_part *p)
{
	vec_free(&p->hashes);
	free(TAKE_PTR(p->registers));
}

void duck_hll_release(struct duck_hll *h)
{
	clear(&h->starrocks);
	clear(&h->array);
}

static bool is_filled(const struct duck_hll_part *p)
{
	return p->registers || p->hashes.n;
}

static uint64_t load(const char *p, size_t width)
{
	uint64_t value = 0;
	memcpy(&value, p, width);
	return value;
}

static uint8_t run_of(uint64_t hash)
{
	return (uint8_t)(hash >> BITS ? __builtin_ctzll(hash >> BITS) + 1 : RUN_MAX);
}

static void raise_to(uint8_t *reg, uint8_t run)
{
	*reg = *reg < run ? run : *reg;
}

static uint8_t *registers_of(struct duck_hll_part *p)
{
	if (p->registers)
		return p->registers;
	p->registers = xcalloc(REGISTERS, 1);
	for (size_t i = 0; i < p->hashes.n; i++)
		raise_to(&p->registers[p->hashes.v[i] % REGISTERS], run_of(p->hashes.v[i]));
	vec_free(&p->hashes);
	return p->registers;
}

static void add(struct duck_hll_part *p, uint64_t hash)
{
	size_t at = 0, n = p->hashes.n;
	while (at < n && p->hashes.v[at] < hash)
		at++;
	if (at < n && p->hashes.v[at] == hash)
		return;
	if (p->registers || n == HASHES_MAX) {
		raise_to(&registers_of(p)[hash % REGISTERS], run_of(hash));
		return;
	}
	vec_push(&p->hashes, hash);
	memmove(&p->hashes.v[at + 1], &p->hashes.v[at], (n - at) * sizeof(hash));
	p->hashes.v[at] = hash;
}

struct encoded {
	char type;
	size_t n;
	const char *entries;
};

static bool has_valid_registers(const struct encoded *e)
{
	uint8_t most = 0;
	for (size_t i = 0; e->type == FULL && i < REGISTERS; i++)
		raise_to(&most, (uint8_t)e->entries[i]);
	for (size_t i = 0; e->type == SPARSE && i < e->n; i++)
		raise_to(&most, load(e->entries + 3 * i, 2) < REGISTERS
		                        ? (uint8_t)e->entries[3 * i + 2]
		                        : UINT8_MAX);
	return most <= RUN_MAX;
}

static bool read_part(struct str *rest, struct encoded *ret)
{
	static const size_t header[] = { 1, 2, 5, 1 }, width[] = { 0, 8, 3, 1 };
	if (!rest->len)
		return true;
	uint8_t type = (uint8_t)*rest->p;
	if (type > FULL || rest->len < header[type])
		return false;
	*ret = (struct encoded){ (char)type, type == FULL ? REGISTERS : 0, rest->p + header[type] };
	if (type == HASHES || type == SPARSE)
		ret->n = type == HASHES ? load(rest->p + 1, 1) : load(rest->p + 1, 4);
	size_t size = header[type] + ret->n * width[type];
	if (size > rest->len)
		return false;
	*rest = (struct str){ rest->p + size, rest->len - size };
	return has_valid_registers(ret);
}

static void merge_full(uint8_t *restrict to, const uint8_t *restrict from)
{
	for (size_t i = 0; i < REGISTERS; i++)
		raise_to(&to[i], from[i]);
}

static void merge_part(struct duck_hll_part *p, const struct encoded *e)
{
	if (e->type == FULL)
		merge_full(registers_of(p), (const uint8_t *)e->entries);
	for (size_t i = 0; e->type == HASHES && i < e->n; i++)
		add(p, load(e->entries + 8 * i, 8));
	for (size_t i = 0; e->type == SPARSE && i < e->n; i++)
		raise_to(&registers_of(p)[load(e->entries + 3 * i, 2)],
		         (uint8_t)e->entries[3 * i + 2]);
}

/* StarRocks lists no unused register, so an entry for one marks a sketch with the array form's hash function. */
static bool is_marked(const struct encoded *e)
{
	return e->type == SPARSE && e->n > 1 && load(e->entries, 3) == 0;
}

/* The result of hll_hash(), added to a value that has both sketches. */
static bool merge_single(struct duck_hll *h, struct str bytes)
{
	enum { HALF = DUCK_HLL_SINGLE / 2, ONE_HASH = HASHES | 1 << 8 };
	if (bytes.len != DUCK_HLL_SINGLE || load(bytes.p, 2) != ONE_HASH ||
	    load(bytes.p + HALF, 2) != ONE_HASH || !is_filled(&h->starrocks) ||
	    !is_filled(&h->array))
		return false;
	add(&h->starrocks, load(bytes.p + 2, 8));
	add(&h->array, load(bytes.p + HALF + 2, 8));
	return true;
}

bool duck_hll_merge(struct duck_hll *h, struct str bytes)
{
	if (merge_single(h, bytes))
		return true;
	struct encoded starrocks = { 0 }, array = { 0 };
	if (!read_part(&bytes, &starrocks) || !read_part(&bytes, &array) || bytes.len)
		return false;
	if (!starrocks.n && !array.n)
		return true;
	if (!array.n && is_marked(&starrocks)) {
		array = starrocks;
		starrocks.n = 0;
	}
	bool empty = !is_filled(&h->starrocks) && !is_filled(&h->array);
	bool by_starrocks = starrocks.n && (empty || is_filled(&h->starrocks));
	bool by_array = array.n && (empty || is_filled(&h->array));
	if (!by_starrocks && !by_array) { /* no common hash function: the sets count as disjoint */
		merge_part(array.n ? &h->starrocks : &h->array, array.n ? &array : &starrocks);
		return true;
	}
	if (by_starrocks)
		merge_part(&h->starrocks, &starrocks);
	else
		clear(&h->starrocks);
	if (by_array)
		merge_part(&h->array, &array);
	else
		clear(&h->array);
	return true;
}

static void encode_part(const struct duck_hll_part *p, struct buf *out)
{
	size_t used = 0;
	for (size_t i = 0; p->registers && i < REGISTERS; i++)
		used += p->registers[i] != 0;
	if (used > SPARSE_MAX) {
		(void)buf_addc(out, FULL);
		(void)buf_add(out, p->registers, REGISTERS);
	} else if (used) {
		(void)buf_addle(out, SPARSE | used << 8, 5);
		for (uint64_t i = 0; i < REGISTERS; i++)
			if (p->registers[i])
				(void)buf_addle(out, i | (uint64_t)p->registers[i] << 16, 3);
	} else if (p->hashes.n) {
		(void)buf_addle(out, HASHES | p->hashes.n << 8, 2);
		(void)buf_add(out, p->hashes.v, p->hashes.n * sizeof(*p->hashes.v));
	} else {
		(void)buf_addc(out, EMPTY);
	}
}

void duck_hll_encode(const struct duck_hll *h, struct buf *out)
{
	encode_part(&h->starrocks, out);
	encode_part(&h->array, out);
}

void duck_hll_export(const struct duck_hll *h, struct buf *out)
{
	if (is_filled(&h->starrocks) || !is_filled(&h->array)) {
		encode_part(&h->starrocks, out);
		return;
	}
	size_t n = 0;
	autofree int64_t *codes = duck_hll_codes(h, &n);
	(void)buf_addle(out, SPARSE | (n + 1) << 8, 5);
	(void)buf_addle(out, 0, 3); /* is_marked() */
	for (size_t i = 0; i < n; i++)
		(void)buf_addle(out,
		                (uint64_t)(codes[i] / CODE_RUNS | (codes[i] % CODE_RUNS) << 16), 3);
}

int64_t duck_hll_count(const struct duck_hll *h)
{
	const struct duck_hll_part *p = is_filled(&h->starrocks) ? &h->starrocks : &h->array;
	unsigned with[RUN_MAX + 1] = { 0 };
	if (!p->registers)
		return (int64_t)p->hashes.n;
	for (size_t i = 0; i < REGISTERS; i++)
		with[p->registers[i]]++;
	return with[0] == REGISTERS
	               ? 0
	               : llround(fmin(tally_registers_count(with, RUN_MAX, REGISTERS), 0x1p62));
}

/* MurmurHash64A with StarRocks' seed. */
static uint64_t murmur(struct str text)
{
	const uint64_t factor = 0xc6a4a7935bd1e995ULL;
	uint64_t h = 0xadc83b19ULL ^ text.len * factor;
	size_t at = 0;
	for (; at + 8 <= text.len; at += 8) {
		uint64_t word = load(text.p + at, 8) * factor;
		h = (h ^ (word ^ word >> 47) * factor) * factor;
	}
	for (size_t i = at; i < text.len; i++)
		h ^= (uint64_t)(uint8_t)text.p[i] << 8 * (i - at);
	if (at < text.len)
		h *= factor;
	h = (h ^ h >> 47) * factor;
	return h ^ h >> 47;
}

int64_t duck_hll_code(struct str member)
{
	uint64_t h = 0xcbf29ce484222325ULL;
	for (size_t i = 0; i < member.len; i++)
		h = (h ^ (unsigned char)member.p[i]) * 0x100000001b3ULL;
	h = (h ^ h >> 33) * 0xff51afd7ed558ccdULL;
	h = (h ^ h >> 33) * 0xc4ceb9fe1a85ec53ULL;
	h ^= h >> 33;
	return (int64_t)(h >> (64 - BITS)) * CODE_RUNS +
	       (h << BITS ? __builtin_clzll(h << BITS) + 1 : RUN_MAX);
}

/* The least hash that sets the code's register to its value. */
static uint64_t hash_of(int64_t code)
{
	int64_t run = code % CODE_RUNS;
	return (uint64_t)(code / CODE_RUNS) | (run < RUN_MAX ? 1ULL << (BITS + run - 1) : 0);
}

struct str duck_hll_encode_single(struct str member, char out[DUCK_HLL_SINGLE])
{
	const uint64_t hashes[] = { murmur(member), hash_of(duck_hll_code(member)) };
	for (size_t i = 0; i < ARRAY_LEN(hashes); i++) {
		char *part = out + i * DUCK_HLL_SINGLE / 2;
		part[0] = HASHES;
		part[1] = 1;
		memcpy(part + 2, &hashes[i], sizeof(*hashes));
	}
	return (struct str){ out, DUCK_HLL_SINGLE };
}

bool duck_hll_add_code(struct duck_hll *h, int64_t code)
{
	if (code < 0 || code / CODE_RUNS >= REGISTERS || code % CODE_RUNS > RUN_MAX)
		return false;
	if (code == CODE_STARROCKS && !is_filled(&h->array))
		(void)registers_of(&h->starrocks);
	if (code % CODE_RUNS)
		add(is_filled(&h->starrocks) ? &h->starrocks : &h->array, hash_of(code));
	return true;
}

int64_t *duck_hll_codes(const struct duck_hll *h, size_t *ret_n)
{
	const struct duck_hll_part *p = is_filled(&h->array) ? &h->array : &h->starrocks;
	int64_t *codes = xcalloc((p->registers ? REGISTERS : p->hashes.n) + 1, sizeof(*codes));
	size_t n = 0;
	if (p == &h->starrocks && is_filled(p))
		codes[n++] = CODE_STARROCKS;
	for (size_t i = 0; i < p->hashes.n; i++, n++) {
		int64_t code =
			(int64_t)(p->hashes.v[i] % REGISTERS) * CODE_RUNS + run_of(p->hashes.v[i]);
		size_t at = n;
		for (; at && codes[at - 1] > code; at--)
			codes[at] = codes[at - 1];
		codes[at] = code;
	}
	for (int64_t i = 0; p->registers && i < REGISTERS; i++)
		if (p->registers[i])
			codes[n++] = i * CODE_RUNS + p->registers[i];
	*ret_n = n;
	return codes;
}
