#include "engine/executor/input/share.h"

#include <errno.h>
#include <inttypes.h>

#include "engine/executor/db/emit.h"
#include "engine/executor/input/segments.h"
#include "engine/executor/scan/deletes.h"
#include "lib/data/json.h"

enum { BUCKETS_MAX = INT16_MAX };

struct numbers { /* the bucket of each row, cached with the segment */
	int64_t buckets;
	uint64_t rows, filled;
	uint16_t of[];
};

/* RPC_BUCKET_HASH */
static int add_bucket(struct buf *sql, const json_t *input, struct err *err)
{
	_cleanup_columns_ struct duck_columns columns = { 0 };
	int64_t buckets = data_get_int(input, "distribution.buckets", 0);
	if (buckets < 1 || buckets > BUCKETS_MAX)
		return err_set(err, -EINVAL, "distribution.buckets: must be 1 to %d", BUCKETS_MAX);
	if (duck_columns_parse(data_get(input, "distribution.columns"), &columns, err) < 0)
		return err->code;
	(void)buf_adds(sql, "CAST(hash(");
	for (size_t i = 0; i < columns.n; i++) {
		_cleanup_buf_ struct buf name = BUF_INIT(DUCK_SQL_MAX);
		duck_ident(&name, columns.v[i].name);
		(void)buf_adds(sql, i ? ", CAST(" : "CAST(");
		duck_cast(sql, &columns.v[i], buf_cstr(&name));
		(void)buf_adds(sql, " AS VARCHAR)");
	}
	(void)buf_addf(sql, ") %% %" PRId64 " AS SMALLINT)", buckets);
	return 0;
}

int duck_share_where(struct buf *sql, const json_t *input, const json_t *keep, struct err *err)
{
	if (!keep)
		return 0;
	(void)buf_adds(sql, " WHERE list_contains([-1");
	DATA_EACH(bucket, keep)
		(void)buf_addf(sql, ", %lld", json_integer_value(bucket));
	(void)buf_adds(sql, "], ");
	int rc = add_bucket(sql, input, err);
	(void)buf_addc(sql, ')');
	return rc;
}

static int open_numbers(void *arg, struct err *err)
{
	(void)arg;
	(void)err;
	return 0;
}

static int take_numbers(void *arg, const struct xchg_block *b, struct err *err)
{
	struct numbers *n = arg;
	if (b->rows > n->rows - n->filled)
		return err_set(err, -EIO, "a segment returned more rows than it has");
	memcpy(n->of + n->filled, b->columns[0].data, b->rows * sizeof(*n->of));
	n->filled += b->rows;
	return 0;
}

static int read_numbers(struct duck_task *t, const json_t *input, const struct scan_file *file,
                        struct numbers *out, struct err *err)
{
	_cleanup_buf_ struct buf sql = BUF_INIT(DUCK_SQL_MAX);
	_cleanup_columns_ struct duck_columns columns = { 0 };
	struct duck_emit e = { open_numbers, take_numbers, out, &columns, .in_order = true };
	struct scan_source *source = NULL;
	uint64_t bytes = t->input_bytes, rows = t->input_rows;
	(void)buf_adds(&sql, "SELECT ");
	if (add_bucket(&sql, input, err) < 0 || duck_segment_open(t, file->path, &source, err) < 0)
		return err->code;
	autofree char *table = duck_source_table(source);
	(void)buf_addf(&sql, " AS bucket FROM %s", table);
	int rc = duck_emit(&t->session, buf_cstr(&sql), &e, err);
	/* This scan is no input of the task. */
	scan_source_release(t->sources.v[--t->sources.n]);
	t->input_bytes = bytes;
	t->input_rows = rows;
	if (rc >= 0 && out->filled != out->rows)
		return err_set(err, -EIO, "could not compute the buckets of segment %s",
		               file->path);
	return rc;
}

/* Pinned; NULL after a failure. */
static struct scan_block *get_numbers(struct duck_task *t, const json_t *input,
                                      struct scan_file *file, struct err *err)
{
	int64_t buckets = data_get_int(input, "distribution.buckets", 0);
	struct scan_block *cached = scan_cache_get(&file->buckets);
	if (cached && ((const struct numbers *)cached->data)->buckets == buckets)
		return cached;
	scan_cache_release(cached);
	size_t bytes = sizeof(struct numbers) + file->segment->rows * sizeof(uint16_t);
	autofree struct numbers *n = xmalloc(bytes);
	*n = (struct numbers){ .buckets = buckets, .rows = file->segment->rows };
	return read_numbers(t, input, file, n, err) < 0
	               ? NULL
	               : scan_cache_put(&file->buckets, TAKE_PTR(n), bytes);
}

int duck_share_hide(struct duck_task *t, const json_t *input, const json_t *keep,
                    struct scan_part *part, struct err *err)
{
	struct scan_block *block = keep ? get_numbers(t, input, part->file, err) : NULL;
	if (!block)
		return keep ? err->code : 0;
	const struct numbers *numbers = block->data;
	autofree bool *kept = xcalloc((size_t)numbers->buckets, sizeof(*kept));
	DATA_EACH(bucket, keep)
		if ((uint64_t)json_integer_value(bucket) < (uint64_t)numbers->buckets)
			kept[json_integer_value(bucket)] = true;
	const struct segment *s = part->file->segment;
	const struct scan_deletes *old = part->deletes ? part->deletes->data : NULL;
	size_t bits = (size_t)s->n_groups * SEGMENT_GROUP_WORDS * sizeof(uint64_t);
	struct scan_deletes *hidden = xcalloc(1, sizeof(*hidden) + bits);
	hidden->bytes = sizeof(*hidden) + bits;
	if (old && old->rows)
		memcpy(hidden->bits, old->bits, old->bytes - sizeof(*old));
	const uint16_t *bucket = numbers->of;
	for (size_t g = 0; g < s->n_groups; g++) {
		uint64_t *words = hidden->bits + g * SEGMENT_GROUP_WORDS;
		for (size_t i = 0; i < s->group_rows[g]; i++)
			words[i / 64] |= (uint64_t)!kept[*bucket++] << (i % 64);
		for (size_t w = 0; w < segment_words(s->group_rows[g]); w++)
			hidden->rows += (uint64_t)__builtin_popcountll(words[w]);
	}
	scan_cache_release(block);
	scan_cache_release(part->deletes);
	part->deletes = scan_cache_put(NULL, hidden, hidden->bytes);
	return 0;
}
