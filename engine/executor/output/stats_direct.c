#include "engine/executor/output/stats_direct.h"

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
	SLACK = 8, /* The kernels read and write whole vectors. */
	RECENT_CODES = 4096,
	FIRST_YEAR = 1,
	LAST_YEAR = 9999,
	BITS = 64,
};

/* One column of a sample. */
struct values {
	size_t width; /* It is 0 for strings. */
	uint32_t rows;
	struct buf data;
	uint32_t offsets[COLSTATS_SAMPLE_ROWS + 1];
	uint64_t valid[COLSTATS_SAMPLE_ROWS / BITS + 1];
};

struct column {
	const struct xchg_column *type;
	int64_t nulls;
	struct colstats_ndv ndv[2];
	bool has_bounds;
	__int128 min, max;
	struct buf min_text, max_text;
	struct values drawn; /* The sample's rows, in the file's order. */
};

struct reading {
	struct column *columns;
	size_t n_columns;
	uint64_t random; /* The generator's state. */
	uint64_t unread_rows, undrawn_rows;
	/* These describe the current row group. */
	size_t n_rows, n_drawn;
	uint16_t rows[SEGMENT_GROUP_ROWS + SLACK];
	uint16_t drawn[COLSTATS_SAMPLE_ROWS]; /* Each is a position in `rows`. */
	__int128 numbers[SEGMENT_GROUP_ROWS + SLACK];
};

static struct reading *reading_new(const struct duck_stats_request *request)
{
	struct reading *r = xmalloc(sizeof(*r));
	char seed[2 * sizeof(r->random) + 1];
	fd_random_hex(seed, sizeof(r->random));
	r->random = str_hash(str_of(seed), 0);
	r->unread_rows = request->source->rows;
	r->undrawn_rows = MIN(r->unread_rows, COLSTATS_SAMPLE_ROWS);
	r->n_columns = request->columns->n;
	r->columns = xcalloc(r->n_columns, sizeof(*r->columns));
	for (size_t i = 0; i < r->n_columns; i++) {
		struct column *c = &r->columns[i];
		c->type = &request->columns->v[i];
		c->min_text = c->max_text = c->drawn.data =
			(struct buf)BUF_INIT(COLSTATS_SAMPLE_BYTES);
		c->drawn.width = xchg_width(c->type);
		colstats_ndv_init(&c->ndv[0]);
		colstats_ndv_init(&c->ndv[1]);
	}
	return r;
}

static void reading_free(struct reading *r)
{
	for (size_t i = 0; i < r->n_columns; i++) {
		buf_free(&r->columns[i].min_text);
		buf_free(&r->columns[i].max_text);
		buf_free(&r->columns[i].drawn.data);
	}
	free(r->columns);
	free(r);
}
DEFINE_CLEANUP(struct reading, reading_free)

/* == the sample ============================================================================================== */
static uint64_t random_below(struct reading *r, uint64_t limit)
{
	return (uint64_t)((unsigned __int128)xchg_bucket_end(r->random++) * limit >> BITS);
}

static struct str value_at(const struct values *v, uint32_t row)
{
	return (struct str){ buf_cstr(&v->data) + v->offsets[row],
		             v->offsets[row + 1] - v->offsets[row] };
}

static void append(struct values *v, struct str value, bool is_valid)
{
	if (is_valid)
		segment_set_bit(v->valid, v->rows);
	(void)buf_add(&v->data, value.p, value.len);
	v->offsets[++v->rows] = (uint32_t)v->data.len;
}

/* Selection sampling (Knuth, Algorithm S) gives each row of the file the same chance. */
static void draw_rows(struct reading *r)
{
	r->n_drawn = 0;
	for (size_t i = 0; i < r->n_rows; i++) {
		if (random_below(r, r->unread_rows--) >= r->undrawn_rows)
			continue;
		r->drawn[r->n_drawn++] = (uint16_t)i;
		r->undrawn_rows--;
	}
}

static void add_drawn(const struct reading *r, const struct segment_page *page, struct values *to)
{
	for (size_t i = 0; i < r->n_drawn; i++) {
		const size_t at = r->drawn[i];
		const bool is_valid = !segment_is_null(page, r->rows[at]);
		struct str value = { (const char *)r->numbers + at * to->width, to->width };
		if (!to->width && is_valid)
			value = segment_string(page, r->rows[at]);
		append(to, value, is_valid);
	}
}

/* Offsets and headers also count toward the sample's limit. */
static bool sample_fits(const struct reading *r)
{
	size_t bytes = 0;
	for (const struct column *c = r->columns; c < r->columns + r->n_columns; c++)
		bytes += c->drawn.data.overflow
		                 ? COLSTATS_SAMPLE_BYTES
		                 : c->drawn.data.len + c->drawn.rows * sizeof(*c->drawn.offsets);
	return bytes <= COLSTATS_SAMPLE_BYTES / 2;
}

/* In random order, the first rows are a sample too. */
static void shuffle_sample(struct reading *r)
{
	const uint32_t rows = r->columns->drawn.rows;
	uint32_t order[COLSTATS_SAMPLE_ROWS] = { 0 };
	for (uint32_t i = 0; i < rows; i++) {
		const uint64_t other = random_below(r, i + 1);
		order[i] = order[other];
		order[other] = i;
	}
	for (struct column *c = r->columns; c < r->columns + r->n_columns; c++) {
		struct values shuffled = { .width = c->drawn.width,
			                   .data = BUF_INIT(COLSTATS_SAMPLE_BYTES) };
		for (uint32_t i = 0; i < rows; i++)
			append(&shuffled, value_at(&c->drawn, order[i]),
			       segment_bit(c->drawn.valid, order[i]));
		buf_free(&c->drawn.data);
		c->drawn = shuffled;
	}
}

static int write_sample(const struct duck_stats_request *request, const struct reading *r,
                        struct err *err)
{
	autofree struct xchg_vector *vectors = xcalloc(r->n_columns, sizeof(*vectors));
	for (size_t i = 0; i < r->n_columns; i++) {
		const struct values *v = &r->columns[i].drawn;
		vectors[i] = (struct xchg_vector){ (const uint8_t *)v->valid,
			                           (const uint8_t *)buf_cstr(&v->data),
			                           v->width ? NULL : v->offsets };
	}
	_cleanup_(fd_closep) int fd = open(
		request->sample_path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, S_IRUSR | S_IWUSR);
	if (fd < 0)
		return err_errno(err, "could not create %s", request->sample_path);
	_cleanup_(xchg_writer_freep) struct xchg_writer *w = NULL;
	const uint64_t *rows = NULL;
	const uint64_t *bytes = NULL;
	if (xchg_writer_new(fd, request->columns->v, r->n_columns, XCHG_LZ4, 1, &w, err) < 0 ||
	    xchg_writer_block(w, 0, &(struct xchg_block){ r->columns->drawn.rows, vectors }, err) <
	            0)
		return err->code;
	return xchg_writer_finish(w, &rows, &bytes, err);
}

/* == counting ================================================================================================ */
/* Returns DuckDB's hash(). */
SEGMENT_INLINE uint64_t hash_number(unsigned width, unsigned __int128 bits)
{
	if (width < sizeof(int64_t))
		return xchg_bucket_end((uint32_t)bits);
	const uint64_t low = xchg_bucket_end((uint64_t)bits);
	return width == sizeof(int64_t) ? low : low ^ xchg_bucket_end((uint64_t)(bits >> BITS));
}

/* Returns the number of NULLs. */
SEGMENT_INLINE size_t count_numbers(unsigned width, const struct reading *r,
                                    const struct segment_page *page, struct column *c,
                                    struct colstats_ndv *ndv)
{
	size_t nulls = 0;
	for (size_t i = 0; i < r->n_rows; i++) {
		if (segment_is_null(page, r->rows[i])) {
			nulls++;
			continue;
		}
		const __int128 value = width > sizeof(int64_t)
		                               ? r->numbers[i]
		                               : scan_stored_int(width, false, r->numbers, i);
		colstats_ndv_add(ndv, hash_number(width, (unsigned __int128)value));
		c->min = c->has_bounds ? MIN(c->min, value) : value;
		c->max = c->has_bounds ? MAX(c->max, value) : value;
		c->has_bounds = true;
	}
	return nulls;
}

static void set_text(struct buf *to, struct str text)
{
	buf_reset(to);
	(void)buf_add(to, text.p, text.len);
}

static void count_string(struct column *c, struct str value, struct colstats_ndv *ndv)
{
	colstats_ndv_add(ndv, xchg_bucket_text(value));
	if (!c->has_bounds || segment_compare(value, buf_str(&c->min_text)) < 0)
		set_text(&c->min_text, value);
	if (!c->has_bounds || segment_compare(value, buf_str(&c->max_text)) > 0)
		set_text(&c->max_text, value);
	c->has_bounds = true;
}

/* Returns the number of NULLs, or -1 if a string is too long for the sample. A dictionary's entry is counted about once. */
static int64_t count_strings(const struct reading *r, const struct segment_page *page,
                             struct column *c, struct colstats_ndv *ndv)
{
	uint32_t recent[RECENT_CODES] = { 0 }; /* Each slot has a code plus 1, or 0. */
	int64_t nulls = 0;
	for (size_t i = 0; i < r->n_rows; i++) {
		const size_t row = r->rows[i];
		if (segment_is_null(page, row)) {
			nulls++;
			continue;
		}
		const uint32_t code =
			(uint32_t)(page->codes ? segment_load(page->codes, page->width, row) : row);
		if (recent[code % RECENT_CODES] == code + 1)
			continue;
		recent[code % RECENT_CODES] = code + 1;
		const struct str value = segment_entry(page, code);
		if (value.len > DUCK_STATS_STRING_MAX)
			return -1;
		count_string(c, value, ndv);
	}
	return nulls;
}

static bool add_page(struct reading *r, const struct scan_type *type,
                     const struct segment_page *page, struct column *c, struct colstats_ndv *ndv)
{
	if (type->width)
		scan_output_numbers(type, page, r->rows, r->n_rows, r->numbers);
	int64_t nulls = 0;
	if (!type->width)
		nulls = count_strings(r, page, c, ndv);
	else if (type->width > sizeof(int64_t))
		nulls = (int64_t)count_numbers(sizeof(__int128), r, page, c, ndv);
	else
		nulls = (int64_t)SEGMENT_BY_WIDTH(type->width, count_numbers, r, page, c, ndv);
	if (nulls < 0)
		return false;
	if (nulls)
		colstats_ndv_add(ndv, XCHG_BUCKET_NULL);
	c->nulls += nulls;
	add_drawn(r, page, &c->drawn);
	return true;
}

/* Row groups alternate between the two halves of a sketch, as in scan_source_sample(). */
static bool add_unit(struct reading *r, struct scan_cursor *cursor, size_t unit)
{
	const struct scan_source *source = cursor->source;
	scan_cursor_move(cursor, &source->units.v[unit]);
	r->n_rows = scan_cursor_filter(cursor);
	if (!r->n_rows || r->n_rows > r->unread_rows)
		return false;
	(void)scan_kernels()->select(cursor->mask, segment_words(cursor->rows), r->rows);
	draw_rows(r);
	for (size_t i = 0; i < r->n_columns; i++) {
		struct column *c = &r->columns[i];
		const struct segment_page *page = scan_cursor_page(cursor, i);
		if (!page || !add_page(r, &source->columns.v[i].type, page, c, &c->ndv[unit % 2]))
			return false;
	}
	return sample_fits(r);
}

/* After a failure or a cancellation, the general path meets the same error and reports it. */
static bool read_rows(struct reading *r, struct scan_source *source)
{
	_cleanup_(scan_cursor_freep) struct scan_cursor *cursor = scan_cursor_new(source);
	for (size_t unit = 0; unit < source->units.n; unit++)
		if ((source->cancelled && *source->cancelled) || !add_unit(r, cursor, unit))
			return false;
	return !r->unread_rows;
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
static json_t *number_text(const struct xchg_column *type, __int128 value)
{
	const uint8_t *bytes = (const uint8_t *)&value; /* Its first bytes are the narrow value. */
	if (type->type == XCHG_BOOLEAN)
		return json_string(value ? "true" : "false");
	struct xchg_civil time = { .year = FIRST_YEAR };
	if (type->type == XCHG_DATE || type->type == XCHG_TIMESTAMP)
		time = xchg_civil_of(type, bytes);
	if (time.year < FIRST_YEAR || time.year > LAST_YEAR)
		return NULL;
	char text[XCHG_VALUE_TEXT];
	const char *end = xchg_value_text(type, bytes, xchg_width(type), text);
	while (time.micro && end[-1] == '0')
		end--;
	return json_stringn(text, (size_t)(end - text));
}

static json_t *bound_of(const struct column *c, __int128 number, const struct buf *text)
{
	return c->type->type == XCHG_VARCHAR
	               ? first_characters((struct str){ buf_cstr(text), text->len })
	               : number_text(c->type, number);
}

static json_t *describe(const struct column *c, bool has_bounds)
{
	_cleanup_json_ json_t *found = json_pack("{s:I, s:[s, s]}", "nulls", (json_int_t)c->nulls,
	                                         "ndv", c->ndv[0].text, c->ndv[1].text);
	if (has_bounds && c->has_bounds &&
	    (json_object_set_new(found, "min", bound_of(c, c->min, &c->min_text)) < 0 ||
	     json_object_set_new(found, "max", bound_of(c, c->max, &c->max_text)) < 0))
		return NULL;
	return TAKE_PTR(found);
}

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

static bool is_suitable(const struct duck_stats_request *request)
{
	const struct scan_source *source = request->source;
	const struct duck_columns *columns = request->columns;
	if (!source->rows || !columns->n || columns->n > source->columns.n)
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

int duck_stats_direct(const struct duck_stats_request *request, json_t *described, struct err *err)
{
	if (!is_suitable(request))
		return DUCK_STATS_DECLINED;
	_cleanup_(reading_freep) struct reading *r = reading_new(request);
	_cleanup_json_ json_t *found = json_array();
	if (!read_rows(r, request->source))
		return DUCK_STATS_DECLINED;
	for (size_t i = 0; i < r->n_columns; i++)
		if (json_array_append_new(found, describe(&r->columns[i], request->has_bounds)) < 0)
			return DUCK_STATS_DECLINED;
	shuffle_sample(r);
	if (write_sample(request, r, err) < 0)
		return err->code;
	DATA_EACH(column, described)
		(void)json_object_update(column, json_array_get(found, column_at));
	return 0;
}
