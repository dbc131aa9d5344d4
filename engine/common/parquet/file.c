/* Reads a footer's row groups and column chunks. */
#include <sys/stat.h>
#include <unistd.h>

#include "engine/common/parquet/file_priv.h"
#include "lib/data/json.h"

/* Field IDs of FileMetaData, RowGroup, ColumnChunk, ColumnMetaData and Statistics. */
enum { FILE_GROUPS = 4 };
enum { GROUP_CHUNKS = 1, GROUP_ROWS = 3 };
enum {
	CHUNK_PATH = 1,
	CHUNK_META = 3,
	CHUNK_OFFSET_INDEX,
	CHUNK_COLUMN_INDEX = 6,
	CHUNK_CRYPTO = 8
};
enum {
	META_TYPE = 1,
	META_ENCODINGS,
	META_CODEC = 4,
	META_VALUES,
	META_RAW_BYTES,
	META_BYTES,
	META_DATA_AT = 9,
	META_DICTIONARY_AT = 11,
	META_STATISTICS,
	META_BLOOM_AT = 14,
	META_BLOOM_BYTES
};
enum { OLD_MAX = 1, OLD_MIN, NULL_COUNT, NEW_MAX = 5, NEW_MIN };

enum { MAGIC_BYTES = 4, CHUNKS_MAX = 1 << 21, INDEX_BYTES_MAX = 16 << 20 };
/* parquet-mr before 1.2.9 left the dictionary's header out of a chunk's size. */
enum { SLACK = 128 };
#define COUNT_MAX \
	(INT64_C(1) << 40) /* of a chunk's values and bytes, so that sums cannot overflow */

int parquet_read_at(int fd, struct parquet_range range, void *to, struct err *err)
{
	for (int64_t at = range.at; at < range.end;) {
		const ssize_t n =
			pread(fd, (char *)to + (at - range.at), (size_t)(range.end - at), at);
		if (n == 0)
			return err_set(err, -EBADMSG, "the file is truncated");
		if (n < 0 && errno != EINTR)
			return err_errno(err, "read");
		at += MAX(n, 0);
	}
	return 0;
}

/* Empty unless it is within the file. */
static struct parquet_range range_of(const struct parquet_file *f, int64_t at, int64_t bytes,
                                     int64_t max_bytes)
{
	if (at < MAGIC_BYTES || bytes <= 0 || bytes > max_bytes || bytes > f->bytes - at)
		return (struct parquet_range){ 0 };
	return (struct parquet_range){ at, at + bytes };
}

static bool is_supported(const struct parquet_leaf *l, const struct compact_struct *meta)
{
	const int64_t codec = meta->number[META_CODEC];
	struct bytes in = bytes_of(meta->bytes[META_ENCODINGS]);
	bool rle = false, bit_packed = false;
	int type;
	for (uint64_t n = compact_list(&in, &type); n; n--) {
		const int64_t encoding = bytes_zigzag(&in);
		if (encoding > PARQUET_SPLIT)
			return false;
		rle |= encoding == PARQUET_RLE;
		bit_packed |= encoding == PARQUET_BIT_PACKED;
	}
	/* Writers also list BIT_PACKED for levels that they do not store. */
	return (rle || !bit_packed || !l->definition) && meta->number[META_TYPE] == l->physical &&
	       ((codec >= PARQUET_RAW && codec <= PARQUET_GZIP) || codec == PARQUET_BROTLI ||
	        codec == PARQUET_ZSTD || codec == PARQUET_LZ4_RAW);
}

static struct parquet_bounds chunk_bounds(const struct parquet_leaf *l, struct str statistics,
                                          int64_t values)
{
	const struct compact_struct s = compact_parse(statistics);
	/* The deprecated fields are in signed order. */
	const bool old = !s.bytes[NEW_MIN].p && l->physical < PARQUET_BYTES &&
	                 l->conversion != PARQUET_UNSIGNED;
	if (l->counts_nulls && l->definition && s.number[NULL_COUNT] == values)
		return (struct parquet_bounds){ INT64_MAX, INT64_MIN, true };
	return parquet_bounds_of(l, s.bytes[old ? OLD_MIN : NEW_MIN],
	                         s.bytes[old ? OLD_MAX : NEW_MAX], s.number[NULL_COUNT]);
}

/* Returns whether the chunk can be decoded. */
static bool add_chunk(struct parquet_file *f, const struct parquet_leaf *l, int64_t rows,
                      struct bytes *in)
{
	const struct compact_struct chunk = compact_read(in),
				    meta = compact_parse(chunk.bytes[CHUNK_META]);
	const int64_t data = meta.number[META_DATA_AT],
		      dictionary = meta.number[META_DICTIONARY_AT],
		      *offsets = &chunk.number[CHUNK_OFFSET_INDEX],
		      *bounds = &chunk.number[CHUNK_COLUMN_INDEX];
	struct parquet_chunk_info c = {
		.pages = range_of(
			f, dictionary >= MAGIC_BYTES && dictionary < data ? dictionary : data,
			meta.number[META_BYTES], COUNT_MAX),
		.offset_index = range_of(f, offsets[0], offsets[1], INDEX_BYTES_MAX),
		.column_index = range_of(f, bounds[0], bounds[1], INDEX_BYTES_MAX),
		.bloom = range_of(f, meta.number[META_BLOOM_AT],
		                  MAX(meta.number[META_BLOOM_BYTES], 1), INDEX_BYTES_MAX),
		.values = MIN(MAX(meta.number[META_VALUES], 0), COUNT_MAX),
		.raw_bytes = MIN(MAX(meta.number[META_RAW_BYTES], 0), COUNT_MAX),
		.codec = (enum parquet_codec)meta.number[META_CODEC],
	};
	c.bounds = chunk_bounds(l, meta.bytes[META_STATISTICS], c.values);
	c.pages.end = MIN(c.pages.end + SLACK, f->bytes);
	vec_push(&f->chunks, c);
	return c.pages.at && (l->repetition ? c.values >= rows : c.values == rows) &&
	       !chunk.bytes[CHUNK_PATH].len && !chunk.bytes[CHUNK_CRYPTO].p &&
	       is_supported(l, &meta);
}

static bool add_group(struct parquet_file *f, struct bytes *groups)
{
	const struct compact_struct group = compact_read(groups);
	const int64_t rows = group.number[GROUP_ROWS];
	struct bytes in = bytes_of(group.bytes[GROUP_CHUNKS]);
	int type;
	if (rows == 0)
		return true;
	if (rows < 0 || rows >= COUNT_MAX || compact_list(&in, &type) != f->leaves.n)
		return false;
	vec_push(&f->group_rows, rows);
	for (size_t i = 0; i < f->leaves.n; i++)
		f->leaves.v[i].undecodable |= !add_chunk(f, &f->leaves.v[i], rows, &in);
	return !in.bad;
}

static void clear_undecodable_types(struct parquet_file *f)
{
	for (size_t i = 0; i < f->columns.n; i++) {
		struct parquet_column *c = &f->columns.v[i];
		for (size_t k = 0; k < c->n_leaves; k++)
			if (f->leaves.v[c->first_leaf + k].undecodable)
				*c->type = '\0';
	}
}

static int parse_footer(struct parquet_file *f, struct str footer, struct err *err)
{
	_cleanup_json_ json_t *fields = NULL;
	int type, rc = parquet_schema(footer, &fields, err);
	if (rc < 0)
		return rc;
	struct bytes in = bytes_of(footer);
	const struct compact_struct file = compact_read(&in);
	parquet_add_columns(f, fields);
	struct bytes groups = bytes_of(file.bytes[FILE_GROUPS]);
	uint64_t n = compact_list(&groups, &type);
	if (n * f->leaves.n > CHUNKS_MAX)
		return err_set(err, -E2BIG, "it has more than %d column chunks", CHUNKS_MAX);
	while (n && add_group(f, &groups))
		n--;
	if (n || in.bad || groups.bad)
		return err_set(err, -EBADMSG, "the footer is damaged");
	clear_undecodable_types(f);
	f->chunks.cap = f->chunks.n + 1;
	f->chunks.v = xreallocarray(f->chunks.v, f->chunks.cap, sizeof(*f->chunks.v));
	f->memory += sizeof(*f) + f->columns.cap * sizeof(*f->columns.v) +
	             f->nodes.cap * sizeof(*f->nodes.v) + f->leaves.cap * sizeof(*f->leaves.v) +
	             f->chunks.cap * sizeof(*f->chunks.v);
	return 0;
}

int parquet_file_open(int fd, struct parquet_file **ret, struct err *err)
{
	_cleanup_buf_ struct buf footer = { 0 };
	struct stat st;
	if (fstat(fd, &st) < 0)
		return err_errno(err, "stat");
	_cleanup_(parquet_file_freep) struct parquet_file *f = xmalloc(sizeof(*f));
	*f = (struct parquet_file){ .bytes = st.st_size, .lock = PTHREAD_MUTEX_INITIALIZER };
	int rc = parquet_footer_read(fd, f->bytes, &footer, err);
	if (rc == 0)
		rc = parse_footer(f, buf_str(&footer), err);
	if (rc == 0)
		*ret = TAKE_PTR(f);
	return rc;
}

void parquet_file_distrust(struct parquet_file *f)
{
	for (size_t i = 0; i < f->leaves.n; i++)
		f->leaves.v[i].ordered = f->leaves.v[i].counts_nulls = false;
	for (size_t i = 0; i < f->chunks.n; i++) {
		struct parquet_chunk_info *c = &f->chunks.v[i];
		c->bounds = parquet_bounds_of(&f->leaves.v[i % f->leaves.n], (struct str){ 0 },
		                              (struct str){ 0 }, -1);
		c->column_index = c->bloom = (struct parquet_range){ 0 };
	}
}

void parquet_file_free(struct parquet_file *f)
{
	for (size_t i = 0; i < f->columns.n; i++) {
		free(f->columns.v[i].name);
		free(f->columns.v[i].type);
	}
	vec_free(&f->columns);
	vec_free(&f->group_rows);
	vec_free(&f->nodes);
	vec_free(&f->leaves);
	vec_free(&f->chunks);
	free(f);
}

struct parquet_summary parquet_summarize(struct parquet_place p)
{
	const struct parquet_column *column = &p.file->columns.v[p.column];
	const struct parquet_chunk_info *c = parquet_chunks_of(p);
	struct parquet_summary s = { .bounds = { INT64_MIN, INT64_MAX, true }, .range = c->pages };
	if (!column->nested && *column->type) {
		s.bounds = c->bounds;
		s.has_index = c->column_index.at && c->offset_index.at;
		s.has_bloom = c->bloom.at != 0;
		s.indexes[0] = c->column_index;
		s.indexes[1] = c->offset_index;
		s.indexes[2] = c->bloom;
	}
	for (size_t i = 0; i < column->n_leaves; i++) {
		s.range.at = MIN(s.range.at, c[i].pages.at);
		s.range.end = MAX(s.range.end, c[i].pages.end);
		s.raw_bytes += c[i].raw_bytes;
		s.values += c[i].values;
	}
	return s;
}
