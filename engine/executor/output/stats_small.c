#include "engine/executor/output/stats_small.h"

#include <fcntl.h>
#include <sys/param.h>

#include "engine/common/colstats/colstats.h"
#include "engine/common/exchange/bucket.h"
#include "engine/common/exchange/text.h"
#include "engine/executor/scan/cursor.h"
#include "engine/executor/scan/output.h"
#include "lib/base/fd.h"
#include "lib/data/json.h"

enum {
	ROWS_MAX = 4 * SEGMENT_GROUP_ROWS,
	BYTES_MAX = 8 << 20, /* The limit for the values of all columns together. */
	SLACK = 8,           /* The kernels read and write whole vectors. */
	FIRST_YEAR = 1,
	LAST_YEAR = 9999,
	BITS = 64,
};

struct column {
	const struct xchg_column *type;
	size_t width; /* It is 0 for strings. */
	struct buf data;
	uint32_t *offsets;
	uint64_t *valid;
	uint32_t rows, nulls;
	struct colstats_ndv ndv[2];
	uint32_t least, greatest; /* These rows have the bounds, unless all values are NULL. */
};

struct table {
	struct column *columns;
	size_t n;
};

static void table_release(struct table *t)
{
	for (size_t i = 0; i < t->n; i++) {
		buf_free(&t->columns[i].data);
		free(t->columns[i].offsets);
		free(t->columns[i].valid);
	}
	free(t->columns);
}

static struct table table_of(const struct duck_columns *types, size_t rows)
{
	const struct table t = { xcalloc(types->n, sizeof(*t.columns)), types->n };
	for (size_t i = 0; i < t.n; i++) {
		struct column *c = &t.columns[i];
		*c = (struct column){ .type = &types->v[i],
			              .width = xchg_width(&types->v[i]),
			              .data = BUF_INIT(BYTES_MAX),
			              .valid = xcalloc(segment_words(rows), sizeof(*c->valid)) };
		c->offsets = c->width ? NULL : xcalloc(rows + 1, sizeof(*c->offsets));
		colstats_ndv_init(&c->ndv[0]);
		colstats_ndv_init(&c->ndv[1]);
	}
	return t;
}

static size_t table_bytes(const struct table *t)
{
	size_t bytes = 0;
	for (size_t i = 0; i < t->n; i++)
		bytes += t->columns[i].data.overflow ? BYTES_MAX : t->columns[i].data.len;
	return bytes;
}

/* == values ================================================================================================== */
static bool is_supported(const struct xchg_column *c)
{
	switch (c->type) {
	case XCHG_BOOLEAN:
	case XCHG_TINYINT:
	case XCHG_SMALLINT:
	case XCHG_INTEGER:
	case XCHG_BIGINT:
	case XCHG_HUGEINT:
	case XCHG_DATE:
	case XCHG_TIMESTAMP:
	case XCHG_VARCHAR:
		return true;
	case XCHG_DECIMAL: /* Without integer digits, DuckDB prints no zero before the point. */
		return c->precision > c->scale;
	default:
		return false;
	}
}

static struct str value_at(const struct column *c, uint32_t row)
{
	const char *data = c->data.p ? c->data.p : "";
	return c->width ? (struct str){ data + row * c->width, c->width }
	                : (struct str){ data + c->offsets[row],
		                        c->offsets[row + 1] - c->offsets[row] };
}

static void append(struct column *c, struct str value, bool is_valid)
{
	if (is_valid)
		segment_set_bit(c->valid, c->rows);
	(void)buf_add(&c->data, value.p, value.len);
	c->rows++;
	if (c->offsets)
		c->offsets[c->rows] = (uint32_t)c->data.len;
}

static __int128 number_of(struct str value)
{
	return value.len > sizeof(int64_t)
	               ? segment_wide_of(value)
	               : scan_stored_int((unsigned)value.len, false, value.p, 0);
}

/* Returns DuckDB's hash(). */
static uint64_t hash_of(const struct column *c, struct str value)
{
	if (!c->width)
		return xchg_bucket_text(value);
	const unsigned __int128 bits = (unsigned __int128)number_of(value);
	if (c->width < sizeof(int64_t))
		return xchg_bucket_end((uint32_t)bits);
	const uint64_t low = xchg_bucket_end((uint64_t)bits);
	return c->width == sizeof(int64_t) ? low : low ^ xchg_bucket_end((uint64_t)(bits >> BITS));
}

static bool is_less(const struct column *c, struct str a, struct str b)
{
	if (c->width)
		return number_of(a) < number_of(b);
	const int order = memcmp(a.p, b.p, MIN(a.len, b.len));
	return order < 0 || (order == 0 && a.len < b.len);
}

static void count_row(struct column *c, uint32_t row, struct colstats_ndv *ndv)
{
	if (!segment_bit(c->valid, row)) {
		c->nulls++;
		colstats_ndv_add(ndv, XCHG_BUCKET_NULL);
		return;
	}
	const struct str value = value_at(c, row);
	const bool is_first = c->nulls == row;
	colstats_ndv_add(ndv, hash_of(c, value));
	if (is_first || is_less(c, value, value_at(c, c->least)))
		c->least = row;
	if (is_first || is_less(c, value_at(c, c->greatest), value))
		c->greatest = row;
}

/* == reading ================================================================================================= */
struct selection {
	uint16_t rows[SEGMENT_GROUP_ROWS + SLACK];
	size_t n;
	__int128 numbers[SEGMENT_GROUP_ROWS + SLACK];
};

/* Returns false if a string is too long for the sample. */
static bool add_page(struct column *c, const struct scan_type *type,
                     const struct segment_page *page, struct selection *s)
{
	if (c->width)
		scan_output_numbers(type, page, s->rows, s->n, s->numbers);
	for (size_t i = 0; i < s->n; i++) {
		const bool is_valid = !segment_is_null(page, s->rows[i]);
		struct str value = { (const char *)s->numbers + i * c->width, c->width };
		if (!c->width && is_valid)
			value = segment_string(page, s->rows[i]);
		if (value.len > DUCK_STATS_STRING_MAX)
			return false;
		append(c, value, is_valid);
	}
	return !c->data.overflow;
}

/* Row groups alternate between the two halves of a sketch, as in scan_source_sample(). */
static bool add_unit(struct table *t, struct scan_cursor *cursor, size_t unit, struct selection *s)
{
	const struct scan_source *source = cursor->source;
	scan_cursor_move(cursor, &source->units.v[unit]);
	s->n = scan_cursor_filter(cursor);
	if (!s->n || t->columns->rows + s->n > source->rows)
		return false;
	(void)scan_kernels()->select(cursor->mask, segment_words(cursor->rows), s->rows);
	for (size_t i = 0; i < t->n; i++) {
		struct column *c = &t->columns[i];
		const uint32_t first = c->rows;
		const struct segment_page *page = scan_cursor_page(cursor, i);
		if (!page || !add_page(c, &source->columns.v[i].type, page, s))
			return false;
		for (uint32_t row = first; row < c->rows; row++)
			count_row(c, row, &c->ndv[unit % 2]);
	}
	return table_bytes(t) < BYTES_MAX;
}

/* After a failure, the general path meets the same error and reports it. */
static bool read_rows(struct table *t, struct scan_source *source)
{
	_cleanup_(scan_cursor_freep) struct scan_cursor *cursor = scan_cursor_new(source);
	autofree struct selection *selection = xmalloc(sizeof(*selection));
	for (size_t unit = 0; unit < source->units.n; unit++)
		if (!add_unit(t, cursor, unit, selection))
			return false;
	return t->columns->rows == source->rows;
}

/* == results ================================================================================================= */
static json_t *first_characters(struct str text)
{
	enum { TOP_BITS = 0xc0, CONTINUATION = 0x80 };
	size_t len = 0;
	for (size_t characters = 0; len < text.len; len++)
		if (((uint8_t)text.p[len] & TOP_BITS) != CONTINUATION &&
		    characters++ == COLSTATS_TEXT_MAX)
			break;
	return json_stringn(text.p, strnlen(text.p, len));
}

/* Returns the value as DuckDB prints it, or NULL if that text is not known. */
static json_t *bound_of(const struct column *c, uint32_t row)
{
	const struct str value = value_at(c, row);
	const uint8_t *bytes = (const uint8_t *)value.p;
	if (!c->width)
		return first_characters(value);
	if (c->type->type == XCHG_BOOLEAN)
		return json_string(*bytes ? "true" : "false");
	struct xchg_civil time = { .year = FIRST_YEAR };
	if (c->type->type == XCHG_DATE || c->type->type == XCHG_TIMESTAMP)
		time = xchg_civil_of(c->type, bytes);
	if (time.year < FIRST_YEAR || time.year > LAST_YEAR)
		return NULL;
	char text[XCHG_VALUE_TEXT];
	const char *end = xchg_value_text(c->type, bytes, c->width, text);
	while (time.micro && end[-1] == '0')
		end--;
	return json_stringn(text, (size_t)(end - text));
}

static json_t *describe(const struct column *c, bool has_bounds)
{
	_cleanup_json_ json_t *found = json_pack("{s:I, s:[s, s]}", "nulls", (json_int_t)c->nulls,
	                                         "ndv", c->ndv[0].text, c->ndv[1].text);
	if (has_bounds && c->nulls < c->rows &&
	    (json_object_set_new(found, "min", bound_of(c, c->least)) < 0 ||
	     json_object_set_new(found, "max", bound_of(c, c->greatest)) < 0))
		return NULL;
	return TAKE_PTR(found);
}

/* The first steps of a Fisher-Yates shuffle put the rows in random order, so that the first ones are a sample too. */
static void draw_rows(const struct table *from, uint32_t wanted, struct table *to)
{
	const uint32_t rows = from->columns->rows;
	autofree uint32_t *order = xcalloc(rows, sizeof(*order));
	char seed[2 * sizeof(uint64_t) + 1];
	fd_random_hex(seed, sizeof(uint64_t));
	for (uint32_t i = 0; i < rows; i++)
		order[i] = i;
	for (uint32_t i = 0; i < wanted; i++) {
		const size_t chosen = i + xchg_bucket_end(str_hash(str_of(seed), i)) % (rows - i);
		const uint32_t row = order[chosen];
		order[chosen] = order[i];
		for (size_t k = 0; k < from->n; k++)
			append(&to->columns[k], value_at(&from->columns[k], row),
			       segment_bit(from->columns[k].valid, row));
	}
}

static int write_sample(const struct duck_stats_request *request, const struct table *sample,
                        struct err *err)
{
	autofree struct xchg_vector *vectors = xcalloc(sample->n, sizeof(*vectors));
	for (size_t i = 0; i < sample->n; i++) {
		const struct column *c = &sample->columns[i];
		vectors[i] = (struct xchg_vector){ (const uint8_t *)c->valid,
			                           (const uint8_t *)value_at(c, 0).p, c->offsets };
	}
	_cleanup_(fd_closep) int fd = open(
		request->sample_path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, S_IRUSR | S_IWUSR);
	if (fd < 0)
		return err_errno(err, "could not create %s", request->sample_path);
	_cleanup_(xchg_writer_freep) struct xchg_writer *w = NULL;
	const uint64_t *rows = NULL;
	const uint64_t *bytes = NULL;
	if (xchg_writer_new(fd, request->columns->v, sample->n, XCHG_LZ4, 1, &w, err) < 0 ||
	    xchg_writer_block(w, 0, &(struct xchg_block){ sample->columns->rows, vectors }, err) <
	            0)
		return err->code;
	return xchg_writer_finish(w, &rows, &bytes, err);
}

static bool is_suitable(const struct duck_stats_request *request)
{
	const struct scan_source *source = request->source;
	const struct duck_columns *columns = request->columns;
	if (!source->rows || source->rows > ROWS_MAX || !columns->n ||
	    columns->n > source->columns.n)
		return false;
	for (size_t i = 0; i < columns->n; i++) {
		const struct xchg_column *c = &columns->v[i];
		const struct scan_type *type = &source->columns.v[i].type;
		if (!is_supported(c) || type->id != c->type || type->scale != c->scale ||
		    type->width != xchg_width(c))
			return false;
	}
	return true;
}

int duck_stats_small(const struct duck_stats_request *request, json_t *described, struct err *err)
{
	if (!is_suitable(request))
		return DUCK_STATS_DECLINED;
	const uint32_t rows = (uint32_t)request->source->rows;
	const uint32_t wanted = MIN(rows, COLSTATS_SAMPLE_ROWS);
	_cleanup_(table_release) struct table all = table_of(request->columns, rows);
	_cleanup_(table_release) struct table sample = table_of(request->columns, wanted);
	_cleanup_json_ json_t *found = json_array();
	if (!read_rows(&all, request->source))
		return DUCK_STATS_DECLINED;
	for (size_t i = 0; i < all.n; i++)
		if (json_array_append_new(found, describe(&all.columns[i], request->has_bounds)) <
		    0)
			return DUCK_STATS_DECLINED;
	draw_rows(&all, wanted, &sample);
	/* Offsets and headers also count toward the sample's limit. */
	if (table_bytes(&sample) + sample.n * wanted * sizeof(uint32_t) > COLSTATS_SAMPLE_BYTES / 2)
		return DUCK_STATS_DECLINED;
	if (write_sample(request, &sample, err) < 0)
		return err->code;
	DATA_EACH(column, described)
		(void)json_object_update(column, json_array_get(found, column_at));
	return 0;
}
