#include "engine/executor/types/hll.h"

#include "engine/executor/types/hll_priv.h"

#include <pthread.h>
#include <stdlib.h>

enum { EMPTY, HASHES, SPARSE, FULL };
enum {
	BITS = DUCK_REGISTER_BITS,
	REGISTERS = DUCK_REGISTERS,
	RUN_MAX = DUCK_REGISTER_MAX,
	CODE_RUNS = 64,
	CODE_STARROCKS = 0, /* leads an array that has StarRocks' hash function */
	HASHES_MAX = 160,
	SPARSE_HEADER = 5,
	SPARSE_MAX = 4096
};

static void clear(struct duck_hll_part *p)
{
	free(p->hashes.v);
	free(p->registers);
	*p = (struct duck_hll_part){ 0 };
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
	return (uint8_t)(__builtin_ctzll(hash >> BITS | 1ULL << (RUN_MAX - 1)) + 1);
}

static void raise_to(uint8_t *reg, uint8_t run)
{
	*reg = *reg < run ? run : *reg;
}

/* A set has the register's bits first, because only these are uniform in a hash of the array form. */
static uint64_t to_set(uint64_t hash)
{
	return hash >> BITS | hash << (64 - BITS);
}

static uint64_t hash_at(const struct duck_hll_part *p, size_t i)
{
	return p->hashes.v[i] << BITS | p->hashes.v[i] >> (64 - BITS);
}

static uint8_t *registers_from(const struct duck_hll_part *p)
{
	uint8_t *registers = xcalloc(REGISTERS, 1);
	for (size_t i = 0; i < p->hashes.n; i++)
		raise_to(&registers[hash_at(p, i) % REGISTERS], run_of(hash_at(p, i)));
	return registers;
}

static uint8_t *registers_of(struct duck_hll_part *p)
{
	if (!p->registers) {
		uint8_t *registers = registers_from(p);
		clear(p);
		p->registers = registers;
	}
	return p->registers;
}

static inline void add(struct duck_hll_part *p, uint64_t hash)
{
	if (p->registers || !duck_hashes_add(&p->hashes, to_set(hash), HASHES_MAX))
		raise_to(&(p->registers ? p->registers : registers_of(p))[hash % REGISTERS],
		         run_of(hash));
}

/* A sketch to read: it has registers, or at most HASHES_MAX distinct hashes in the order of their registers. */
struct view {
	struct duck_hll_part part;
	void *owned;
};

static struct view view_of(const struct duck_hll_part *p)
{
	if (!p->hashes.n)
		return (struct view){ *p, NULL };
	uint64_t *sorted = xreallocarray(NULL, p->hashes.n, sizeof(*sorted));
	const struct duck_hll_part set = {
		.hashes = { .v = sorted, .n = (uint32_t)duck_hashes_sort(&p->hashes, sorted) }
	};
	if (set.hashes.n <= HASHES_MAX)
		return (struct view){ set, sorted };
	uint8_t *registers = registers_from(&set);
	free(sorted);
	return (struct view){ { .registers = registers }, registers };
}

static void view_release(struct view *v)
{
	free(v->owned);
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

static void merge_part(struct duck_hll_part *p, const struct encoded *e)
{
	if (e->type == FULL)
		duck_registers_merge(registers_of(p), (const uint8_t *)e->entries);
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

/* A mixed value has one sketch. In place of the other it has a sparse form without entries, which is otherwise never written. */
static bool marks_mixed(const struct encoded *e)
{
	return e->type == SPARSE && !e->n;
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
	h->mixed |= marks_mixed(&starrocks) || marks_mixed(&array);
	if (!array.n && is_marked(&starrocks)) {
		array = starrocks;
		starrocks.n = 0;
	}
	bool empty = !is_filled(&h->starrocks) && !is_filled(&h->array);
	bool by_starrocks = starrocks.n && (empty || is_filled(&h->starrocks));
	bool by_array = array.n && (empty || is_filled(&h->array));
	if (!by_starrocks && !by_array) {
		merge_part(array.n ? &h->starrocks : &h->array, array.n ? &array : &starrocks);
		h->mixed = true;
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

static void merge_parts(struct duck_hll_part *p, const struct duck_hll_part *other)
{
	if (other->registers)
		duck_registers_merge(registers_of(p), other->registers);
	if (other->hashes.n && !is_filled(p)) {
		const size_t size = other->hashes.n * sizeof(*other->hashes.v);
		p->hashes = (struct duck_hashes){ memcpy(xmalloc(size), other->hashes.v, size),
			                          other->hashes.n, other->hashes.n };
		return;
	}
	for (size_t i = 0; i < other->hashes.n; i++)
		add(p, hash_at(other, i));
}

void duck_hll_merge_value(struct duck_hll *h, const struct duck_hll *other)
{
	const bool starrocks = is_filled(&h->starrocks), array = is_filled(&h->array);
	h->mixed |= other->mixed;
	if ((!starrocks && !array) ||
	    (starrocks == is_filled(&other->starrocks) && array == is_filled(&other->array))) {
		merge_parts(&h->starrocks, &other->starrocks);
		merge_parts(&h->array, &other->array);
		return;
	}
	_cleanup_buf_ struct buf bytes = BUF_INIT((size_t)2 * (REGISTERS + 1));
	duck_hll_encode(other, &bytes);
	(void)duck_hll_merge(h, buf_str(&bytes));
}

static void encode_registers(const uint8_t *registers, struct buf *out)
{
	enum { ENTRY = 3 };
	uint16_t used = 0;
	for (size_t i = 0; i < REGISTERS; i++)
		used = (uint16_t)(used + (registers[i] != 0));
	if (!used || used > SPARSE_MAX) {
		(void)buf_addc(out, used ? FULL : EMPTY);
		(void)buf_add(out, registers, used ? REGISTERS : 0);
		return;
	}
	autofree char *entries = xmalloc((size_t)used * ENTRY + 1);
	char *to = entries;
	for (uint32_t first = 0; first < REGISTERS; first += 8) {
		for (uint64_t word = load((const char *)registers + first, 8); word; to += ENTRY) {
			const uint32_t byte = (uint32_t)__builtin_ctzll(word) / 8,
				       entry = (first + byte) | (uint32_t)registers[first + byte]
			                                                << 16;
			memcpy(to, &entry, sizeof(entry));
			word &= ~(0xffULL << 8 * byte);
		}
	}
	(void)buf_addle(out, SPARSE | (uint64_t)used << 8, SPARSE_HEADER);
	(void)buf_add(out, entries, (size_t)(to - entries));
}

static void encode_part(const struct duck_hll_part *given, struct buf *out)
{
	_cleanup_(view_release) struct view v = view_of(given);
	const size_t n = v.part.hashes.n;
	if (v.part.registers) {
		encode_registers(v.part.registers, out);
	} else if (n) {
		for (size_t i = 0; i < n; i++)
			v.part.hashes.v[i] = hash_at(&v.part, i);
		(void)buf_addle(out, HASHES | n << 8, 2);
		(void)buf_add(out, v.part.hashes.v, n * sizeof(uint64_t));
	} else {
		(void)buf_addc(out, EMPTY);
	}
}

static void encode_part_or_mark(const struct duck_hll_part *p, bool mixed, struct buf *out)
{
	if (mixed && !is_filled(p))
		(void)buf_addle(out, SPARSE, SPARSE_HEADER); /* marks_mixed() */
	else
		encode_part(p, out);
}

void duck_hll_encode(const struct duck_hll *h, struct buf *out)
{
	encode_part_or_mark(&h->starrocks, h->mixed, out);
	encode_part_or_mark(&h->array, h->mixed, out);
}

void duck_hll_export(const struct duck_hll *h, struct buf *out)
{
	if (is_filled(&h->starrocks) || !is_filled(&h->array)) {
		encode_part(&h->starrocks, out);
		return;
	}
	size_t n = 0;
	autofree int64_t *codes = duck_hll_codes(h, &n);
	(void)buf_addle(out, SPARSE | (n + 1) << 8, SPARSE_HEADER);
	(void)buf_addle(out, 0, 3); /* is_marked() */
	for (size_t i = 0; i < n; i++)
		(void)buf_addle(out,
		                (uint64_t)(codes[i] / CODE_RUNS | (codes[i] % CODE_RUNS) << 16), 3);
}

int64_t duck_hll_count_plain(struct str bytes)
{
	struct encoded first = { 0 }, second = { 0 };
	if (!read_part(&bytes, &first) || !read_part(&bytes, &second) || bytes.len ||
	    marks_mixed(&second))
		return -1;
	if (first.type == FULL)
		return duck_registers_count((const uint8_t *)first.entries);
	if (first.type != HASHES || !first.n || first.n > HASHES_MAX)
		return -1;
	for (size_t i = 1; i < first.n; i++)
		if (to_set(load(first.entries + 8 * i, 8)) <=
		    to_set(load(first.entries + 8 * i - 8, 8)))
			return -1;
	return (int64_t)first.n;
}

int64_t duck_hll_count(const struct duck_hll *h)
{
	_cleanup_(view_release) struct view v =
		view_of(is_filled(&h->starrocks) ? &h->starrocks : &h->array);
	return v.part.registers ? duck_registers_count(v.part.registers) : v.part.hashes.n;
}

/* MurmurHash64A with StarRocks' seed: a start, a step for each word, one for the remaining bytes, and an end. */
static inline uint64_t murmur_start(size_t len)
{
	return MURMUR_SEED ^ len * MURMUR_FACTOR;
}

static inline uint64_t murmur_word(uint64_t h, uint64_t word)
{
	word *= MURMUR_FACTOR;
	return (h ^ (word ^ word >> 47) * MURMUR_FACTOR) * MURMUR_FACTOR;
}

static inline uint64_t murmur_rest(uint64_t h, uint64_t bytes)
{
	return (h ^ bytes) * MURMUR_FACTOR;
}

static inline uint64_t murmur_end(uint64_t h)
{
	h = (h ^ h >> 47) * MURMUR_FACTOR;
	return h ^ h >> 47;
}

static inline uint64_t murmur(struct str text)
{
	uint64_t h = murmur_start(text.len), rest = 0;
	size_t at = 0;
	for (; at + 8 <= text.len; at += 8)
		h = murmur_word(h, load(text.p + at, 8));
	if (at && at < text.len)
		rest = load(text.p + text.len - 8, 8) >> 8 * (8 - text.len % 8);
	if (!at && text.len >= 4)
		rest = load(text.p, 4) | load(text.p + text.len - 4, 4) << 8 * (text.len - 4);
	for (size_t i = 0; text.len < 4 && i < text.len; i++)
		rest |= (uint64_t)(uint8_t)text.p[i] << 8 * i;
	return murmur_end(at < text.len ? murmur_rest(h, rest) : h);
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

void duck_hll_add(struct duck_hll *h, struct str member, bool storable)
{
	add(&h->starrocks, murmur(member));
	if (storable)
		add(&h->array, hash_of(duck_hll_code(member)));
}

/* The digits of a number below 10^8, one in each byte, with leading zeros. All parts are divided by 100, and then by 10, at once. */
static inline uint64_t eight_digits(uint64_t n)
{
	const uint64_t halves = n / 10000 | n % 10000 << 32,
		       hundreds = halves * 10486 >> 20 & 0x7f0000007fULL,
		       pairs = hundreds | (halves - hundreds * 100) << 16,
		       tens = pairs * 103 >> 10 & 0x000f000f000f000fULL;
	return tens | (pairs - tens * 10) << 8;
}

void duck_hll_add_integer(struct duck_hll *h, int64_t member, bool storable)
{
	char text[3 * WORD];
	char *first = text + sizeof(text);
	uint64_t rest = member < 0 ? -(uint64_t)member : (uint64_t)member, digits = 0;
	do {
		digits = eight_digits(rest % WORD_LIMIT);
		first -= WORD;
		memcpy(first, &(uint64_t){ digits | ZEROS }, WORD);
		rest /= WORD_LIMIT;
	} while (rest);
	first += __builtin_ctzll(digits | 1ULL << 56) / 8;
	if (member < 0)
		*--first = '-';
	const struct str written = { first, (size_t)(text + sizeof(text) - first) };
	add(&h->starrocks, murmur(written));
	if (storable)
		add(&h->array, hash_of(duck_hll_code(written)));
}

enum { HALF_WORD_LIMIT = 10000 };
static uint32_t four_digits[HALF_WORD_LIMIT];
static uint64_t starts[2 * WORD + 1]; /* by length */

static void fill_tables(void)
{
	for (uint64_t n = 0; n < HALF_WORD_LIMIT; n++)
		four_digits[n] = (uint32_t)(eight_digits(n) >> 32);
	for (size_t len = 0; len < ARRAY_LEN(starts); len++)
		starts[len] = murmur_start(len);
}

/* The same as eight_digits() in a third of the instructions, while the table is in the CPU's cache. */
static inline uint64_t listed_digits(uint32_t n)
{
	return four_digits[n / HALF_WORD_LIMIT] | (uint64_t)four_digits[n % HALF_WORD_LIMIT] << 32;
}

/* murmur() of the text of a number below 10^16, which stays in registers. */
static inline uint64_t murmur_of_digits(uint64_t n)
{
	if (n < WORD_LIMIT) {
		const uint64_t digits = listed_digits((uint32_t)n);
		const unsigned padding = (unsigned)__builtin_ctzll(digits | 1ULL << 56) & ~7U;
		const uint64_t h = starts[WORD - padding / 8], text = (digits | ZEROS) >> padding;
		return murmur_end(padding ? murmur_rest(h, text) : murmur_word(h, text));
	}
	const uint64_t high = listed_digits((uint32_t)(n / WORD_LIMIT)),
		       low = listed_digits((uint32_t)(n % WORD_LIMIT)) | ZEROS;
	const unsigned padding = (unsigned)__builtin_ctzll(high) & ~7U;
	const uint64_t h = starts[2 * WORD - padding / 8];
	if (!padding)
		return murmur_end(murmur_word(murmur_word(h, high | ZEROS), low));
	return murmur_end(murmur_rest(
		murmur_word(h, (high | ZEROS) >> padding | low << (64 - padding)), low >> padding));
}

static inline void count_hash(uint8_t *registers, uint64_t hash)
{
	if (registers[hash % REGISTERS] < run_of(hash)) /* rarely, so it needs no store */
		registers[hash % REGISTERS] = run_of(hash);
}

/* Returns how many members it has counted, at least one. */
static size_t count_some(struct duck_hll *h, const int64_t *members, size_t n)
{
	uint8_t *registers = h->starrocks.registers;
	uint64_t hashes[DUCK_HLL_BATCH];
	const size_t hashed = registers ? duck_hll_hash_batch(members, n, hashes) : 0;
	for (size_t i = 0; i < hashed; i++)
		count_hash(registers, hashes[i]);
	if (hashed)
		return hashed;
	n = n < DUCK_HLL_BATCH ? n : DUCK_HLL_BATCH;
	for (size_t i = 0; i < n; i++)
		if (registers && (uint64_t)members[i] < (uint64_t)WORD_LIMIT * WORD_LIMIT)
			count_hash(registers, murmur_of_digits((uint64_t)members[i]));
		else
			duck_hll_add_integer(h, members[i], false);
	return n;
}

void duck_hll_count_integers(struct duck_hll *h, const int64_t *members, size_t n)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;
	(void)pthread_once(&once, fill_tables);
	for (size_t i = 0; i < n;)
		i += count_some(h, members + i, n - i);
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
	_cleanup_(view_release) struct view v =
		view_of(is_filled(&h->array) ? &h->array : &h->starrocks);
	const struct duck_hll_part *p = &v.part;
	int64_t *codes = xcalloc((p->registers ? REGISTERS : p->hashes.n) + 1, sizeof(*codes));
	size_t n = 0;
	if (!is_filled(&h->array) && is_filled(p))
		codes[n++] = CODE_STARROCKS;
	for (size_t i = 0; i < p->hashes.n; i++, n++) {
		int64_t code =
			(int64_t)(hash_at(p, i) % REGISTERS) * CODE_RUNS + run_of(hash_at(p, i));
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
