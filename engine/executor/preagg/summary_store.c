/* Summaries and groupings in the block cache, and as pieces of a cached column (scan/object.h). As such, workers account for them,
 * evict them, keep them across restarts and copy them to new CNs. */
#include <fcntl.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#include "engine/common/exec/stream.h"
#include "engine/executor/preagg/slots.h"
#include "engine/executor/preagg/summary_priv.h"
#include "engine/executor/scan/object.h"
#include "lib/base/fd.h"

enum { WAYS = PREAGG_SLOT_WAYS, PINNED_SHARE = 8 };
enum {
	PIECE_TAG = EXEC_SUMMARY_TAG | PREAGG_SUMMARY_VERSION
}; /* the pages of a column have a small one */
enum { GROUPING_BYTES_PER_ROW = 8 }; /* of the file; a larger one is not stored */

struct identity { /* how both kinds begin */
	uint64_t owner;
	struct segment_digest name;
};

/* The pinned block, or NULL; *ret_slot is where a new one belongs. */
static struct scan_block *cached(struct identity id, struct scan_block ***ret_slot)
{
	const uint64_t hash = segment_hash_int((int64_t)(id.name.low + id.owner));
	struct scan_block **first = preagg_slots_of(PREAGG_SUMMARY_SLOTS, hash);
	*ret_slot = first + (hash >> 32) % WAYS;
	for (struct scan_block **slot = first; slot < first + WAYS; slot++) {
		struct scan_block *block = scan_cache_get(slot);
		const bool same = block && memcmp(block->data, &id, sizeof(id)) == 0;
		if (same || !block)
			*ret_slot = slot;
		if (same)
			return block;
		scan_cache_release(block);
	}
	return NULL;
}

static struct scan_block *cache(void *data, size_t bytes)
{
	struct identity id;
	struct scan_block **slot = NULL;
	memcpy(&id, data, sizeof(id));
	scan_cache_release(cached(id, &slot));
	struct scan_block *block = scan_cache_put_as(SCAN_COSTLY, slot, data, bytes);
	scan_cache_retain(block);
	return block;
}

bool preagg_store_has_room(const struct preagg_summarizer *x)
{
	const size_t share = (size_t)x->preagg->job.memory_limit / PINNED_SHARE,
		     capacity = scan_cache_capacity();
	/* The cache exceeds its capacity only by what is pinned. Half of it retains summaries anyway. */
	return x->pinned_bytes < MAX(share, MIN(2 * share, capacity / 2)) &&
	       scan_cache_used() < capacity + share;
}

/* ---- pieces ---- */

static const struct scan_file *file_of(const struct preagg_summarizer *x,
                                       const struct preagg_file *f)
{
	return x->preagg->job.source->parts.v[f->part].file;
}

static struct scan_piece piece_of(const struct preagg_summarizer *x, const struct preagg_file *f,
                                  struct segment_digest name)
{
	return (struct scan_piece){ .path = file_of(x, f)->path,
		                    .column = f->column,
		                    .id = (uint64_t)PIECE_TAG << 56 | name.low >> 8,
		                    .replaces = true };
}

/* False if there is none. One that cannot be read is empty. */
static bool read_piece(const struct scan_piece *piece, struct buf *out)
{
	_cleanup_(fd_closep) int fd = piece->column ? scan_piece_open(piece) : -1;
	struct stat st;
	char *to = fd >= 0 && fstat(fd, &st) == 0 ? buf_reserve(out, (size_t)st.st_size) : NULL;
	if (to && fd_read_exact(fd, to, (size_t)st.st_size, &(struct err)ERR_INIT) == 0)
		out->len = (size_t)st.st_size;
	return fd >= 0;
}

static void write_piece(const struct scan_piece *piece, struct str bytes)
{
	autofree char *path = scan_piece_begin(piece);
	if (!path)
		return;
	_cleanup_(fd_closep) int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	scan_piece_end(piece, path,
	               fd >= 0 && fd_write_all(fd, bytes.p, bytes.len, &(struct err)ERR_INIT) == 0);
}

/* ---- groupings ---- */

/* The dictionary's code for each of the grouping's; false if it cannot take them. */
static bool encode_values(struct preagg_dictionary *d, enum segment_kind kind, struct str values,
                          uint32_t *codes)
{
	const size_t number_bytes = kind == SEGMENT_WIDE ? sizeof(__int128) : sizeof(int64_t);
	for (struct str one; preagg_grouping_next(&values, &one);) {
		*++codes = kind == SEGMENT_BYTES || one.len == number_bytes
		                   ? preagg_dictionary_add(d, one)
		                   : 0;
		if (!*codes)
			return false;
	}
	return true;
}

/* NULL: it does not fit the dimension. */
static struct scan_block *cache_grouping(const struct preagg_summarizer *x,
                                         const struct preagg_dimension *d, struct identity id,
                                         struct str bytes)
{
	struct preagg_grouping_head head;
	struct str classes, values;
	if (!preagg_grouping_parse(bytes, &head, &classes, &values) ||
	    head.unit != (d->is_coded ? 0 : d->unit))
		return NULL;
	const uint32_t n = head.n_codes;
	autofree uint32_t *codes = xcalloc(n, sizeof(*codes));
	if (d->is_coded &&
	    !encode_values(d->dictionary, x->preagg->job.source->columns.v[d->column].type.kind,
	                   values, codes))
		return NULL;
	head.n_codes = 0;
	for (uint32_t i = 0; i < n; i++) {
		codes[i] = d->is_coded ? codes[i] : i;
		head.n_codes = codes[i] < head.n_codes ? head.n_codes : codes[i] + 1;
	}
	const size_t size = sizeof(struct preagg_grouping) + head.n_codes * sizeof(uint16_t);
	struct preagg_grouping *g = memset(xmalloc(size), 0xff, size);
	*g = (struct preagg_grouping){ id.owner, id.name, head };
	for (uint32_t i = 0; i < n; i++)
		memcpy(&g->classes[codes[i]], classes.p + i * sizeof(uint16_t), sizeof(uint16_t));
	return cache(g, size);
}

static struct scan_block *load_grouping(const struct preagg_summarizer *x,
                                        const struct preagg_file *f,
                                        const struct preagg_dimension *d, struct identity id)
{
	const struct scan_piece piece = piece_of(x, f, id.name);
	_cleanup_buf_ struct buf bytes = BUF_INIT(PREAGG_SUMMARY_BYTES_MAX);
	if (!read_piece(&piece, &bytes))
		return NULL;
	if (segment_digest_equal(preagg_digest(buf_str(&bytes)), id.name))
		return cache_grouping(x, d, id, buf_str(&bytes));
	scan_piece_discard(&piece);
	return NULL;
}

/* stored: the grouping's form, if the caller has it. NULL: it is gone. */
static struct preagg_proof *proof_for(struct preagg_summarizer *x, const struct preagg_file *f,
                                      struct preagg_dimension *d, struct segment_digest name,
                                      struct str stored)
{
	for (size_t i = d->proofs.n; i-- > 0;)
		if (segment_digest_equal(d->proofs.v[i]->grouping->name, name))
			return d->proofs.v[i];
	if (d->is_coded && !preagg_dimension_dictionary(x, d))
		return NULL;
	const struct identity id = { d->is_coded ? preagg_dictionary_id(d->dictionary) : 0, name };
	struct scan_block **slot = NULL, *block = cached(id, &slot);
	if (!block)
		block = stored.p ? cache_grouping(x, d, id, stored) : load_grouping(x, f, d, id);
	if (!block)
		return NULL;
	struct preagg_proof *proof = xcalloc(1, sizeof(*proof));
	*proof = (struct preagg_proof){ .block = block, .grouping = block->data };
	vec_push(&d->proofs, proof);
	x->pinned_bytes += block->bytes;
	if (d->is_coded && d->key && d->key->max_code < proof->grouping->head.n_codes - 1)
		d->key->max_code = proof->grouping->head.n_codes - 1;
	return proof;
}

/* ---- summaries ---- */

/* Takes over the block. groupings: as for preagg_store_add(), or NULL. */
static void attach(struct preagg_summarizer *x, struct preagg_file *f, struct scan_block *block,
                   const struct str *groupings)
{
	const struct preagg_summary_head *h = &((const struct preagg_summary *)block->data)->head;
	bool all = h->n_words == x->n_words &&
	           h->n_dimensions == (uint32_t)__builtin_popcount(f->dimensions);
	for (size_t i = 0, at = 0; all && i < x->n_dimensions; i++) {
		if (!preagg_file_needs(f, i))
			continue;
		f->proofs[i] = proof_for(x, f, &x->dimensions[i], h->groupings[at],
		                         groupings ? groupings[i] : (struct str){ 0 });
		all = f->proofs[i] && f->proofs[i]->grouping->head.n_classes == h->n_classes[at++];
	}
	scan_cache_release(TAKE_PTR(f->block));
	if (all) {
		f->block = block;
		x->pinned_bytes += block->bytes;
	} else {
		scan_cache_release(block);
	}
}

/* NULL: it is damaged, or another. */
static struct scan_block *cache_summary(const struct preagg_summarizer *x,
                                        const struct preagg_file *f, struct str bytes)
{
	autofree struct preagg_summary *s = preagg_summary_parse(bytes);
	if (!s || !segment_digest_equal(s->head.name, f->name))
		return NULL;
	const size_t size = s->bytes;
	s->owner = file_of(x, f)->serial;
	/* The serial ends with the file's block. */
	scan_cache_retain(&x->preagg->job.source->parts.v[f->part].file->block);
	return cache(TAKE_PTR(s), size);
}

void preagg_store_find(struct preagg_summarizer *x, struct preagg_file *f)
{
	const struct scan_piece piece = piece_of(x, f, f->name);
	_cleanup_buf_ struct buf bytes = BUF_INIT(PREAGG_SUMMARY_BYTES_MAX);
	struct scan_block **slot = NULL,
			  *block = cached((struct identity){ file_of(x, f)->serial, f->name },
	                                  &slot);
	if (!block && read_piece(&piece, &bytes)) {
		block = cache_summary(x, f, buf_str(&bytes));
		if (!block)
			scan_piece_discard(&piece);
	}
	if (block)
		attach(x, f, block, NULL);
}

void preagg_store_add(struct preagg_summarizer *x, struct preagg_file *f, struct str summary,
                      const struct str *groupings)
{
	struct scan_block *block = cache_summary(x, f, summary);
	if (!block)
		return;
	/* In a full data cache, a narrow report's large summary would displace many small ones. */
	const bool is_small = ((const struct preagg_summary *)block->data)->head.rows <=
	                      f->account.rows / PREAGG_ROWS_PER_SUMMARY_ROW;
	attach(x, f, block, groupings);
	bool stores = f->block && f->column && (is_small || x->forced);
	for (size_t i = 0; i < x->n_dimensions; i++)
		stores &= x->forced || groupings[i].len <= f->account.rows * GROUPING_BYTES_PER_ROW;
	for (size_t i = 0; stores && i < x->n_dimensions; i++) {
		if (!preagg_file_needs(f, i))
			continue;
		const struct scan_piece piece = piece_of(x, f, f->proofs[i]->grouping->name);
		write_piece(&piece, groupings[i]); /* one that is there may be damaged */
	}
	const struct scan_piece piece = piece_of(x, f, f->name);
	if (stores)
		write_piece(&piece, summary);
}
