#include "engine/import/parquet_rows.h"

#include "engine/common/exchange/text.h"
#include "engine/common/parquet/values.h"

/* Labels are short, so the rest of a long string does not matter. */
enum { PAGE_ROWS = 2048, LABEL_BYTES = 1024 };

struct field {
	size_t source, column; /* Its positions in the file and in the import. */
	struct xchg_column type;
	size_t width;
	struct parquet_reader *reader;
	struct segment_page *page;
	char text[XCHG_VALUE_TEXT];
};

struct import_parquet {
	struct parquet_file *file;
	VEC(struct field) fields;
	int64_t rows;
	size_t group;
	int64_t next_page; /* The position of its first row in the row group. */
	uint32_t page_rows, at;
};

int import_parquet_open(struct import_rows *r, struct err *err)
{
	struct import_parquet *p = r->parquet = xcalloc(1, sizeof(*p));
	r->in->offset = 0;
	r->in->unit = "row";
	r->place = (struct import_place){ r->in->name, r->in->unit, 0 };
	if (parquet_file_open(r->in->fd, &p->file, err) < 0)
		return err->code;
	for (size_t i = 0; i < p->file->n_top; i++) {
		const struct parquet_column *c = &p->file->columns.v[i];
		struct field f = { .source = i };
		if (c->nested || xchg_type_parse(c->type, &f.type, NULL) < 0 ||
		    f.type.type == XCHG_BLOB)
			continue;
		if (import_column_named(r->im, str_of(c->name), &f.column, err) < 0)
			return err->code;
		f.width = xchg_width(&f.type);
		vec_push(&p->fields, f);
	}
	for (size_t i = 0; p->fields.n && i < p->file->group_rows.n; i++)
		if (__builtin_add_overflow(p->rows, p->file->group_rows.v[i], &p->rows))
			return err_set(err, -EBADMSG, "the number of rows is invalid");
	return 0;
}

static void close_readers(struct import_parquet *p)
{
	for (size_t i = 0; i < p->fields.n; i++) {
		segment_page_free(TAKE_PTR(p->fields.v[i].page));
		if (p->fields.v[i].reader)
			parquet_reader_free(TAKE_PTR(p->fields.v[i].reader));
	}
}

static int read_pages(struct import_parquet *p, int fd, struct err *err)
{
	if (p->next_page == p->file->group_rows.v[p->group]) {
		close_readers(p);
		p->group++;
		p->next_page = 0;
	}
	p->at = 0;
	p->page_rows = (uint32_t)MIN(p->file->group_rows.v[p->group] - p->next_page, PAGE_ROWS);
	for (size_t i = 0; i < p->fields.n; i++) {
		struct field *f = &p->fields.v[i];
		struct segment_page_info zone;
		if (!f->reader)
			f->reader = parquet_reader_new(
				(struct parquet_place){ p->file, f->source, p->group }, NULL);
		segment_page_free(TAKE_PTR(f->page));
		if (parquet_reader_page(f->reader, fd, p->next_page, p->page_rows, &f->page, &zone,
		                        err) < 0)
			return err->code;
	}
	p->next_page += p->page_rows;
	return 0;
}

static struct str text_of(struct field *f, size_t row)
{
	if (f->type.type == XCHG_VARCHAR)
		return import_clip(segment_string(f->page, row), LABEL_BYTES);
	__int128 value = segment_wide(f->page, row);
	if (f->type.type == XCHG_BOOLEAN)
		return value ? STR_LIT("true") : STR_LIT("false");
	if (f->type.type == XCHG_FLOAT || f->type.type == XCHG_DOUBLE)
		value = parquet_real_order((unsigned)f->width, (int64_t)value);
	const char *end = xchg_value_text(&f->type, (const uint8_t *)&value, f->width, f->text);
	return (struct str){ f->text, (size_t)(end - f->text) };
}

/* Only a string can have a local format. */
static unsigned readings_of(const struct field *f)
{
	return f->type.type == XCHG_VARCHAR ? READ_SCALAR : READ_POINT | READ_YMD | READ_BOOL;
}

int import_parquet_next(struct import_rows *r, struct err *err)
{
	struct import_parquet *p = r->parquet;
	struct str label = { 0 };
	if (r->place.number == p->rows)
		return IMPORT_END;
	if (p->at == p->page_rows) {
		/* Progress, the sample and the model's closer look at the last rows depend on the offset. */
		r->in->offset = (int64_t)((__int128)r->in->size *
		                          MIN(r->place.number + PAGE_ROWS, p->rows) / p->rows);
		if (read_pages(p, r->in->fd, err) < 0)
			return err->code;
	}
	r->bytes = 0;
	for (size_t i = 0; i < p->fields.n; i++) {
		struct field *f = &p->fields.v[i];
		struct str text = segment_is_null(f->page, p->at) ? STR_LIT("") : text_of(f, p->at);
		text = text.len ? text : (struct str){ 0 };
		r->cells[f->column] = (struct import_cell){ text, readings_of(f) };
		r->bytes += text.len;
		label = label.p ? label : text;
	}
	p->at++;
	if (++r->place.number == p->rows && label.p && p->fields.n > 1 &&
	    import_name_ends_table(str_trim(label)))
		r->in->last_total = p->rows;
	return 0;
}

void import_parquet_close(struct import_parquet *p)
{
	close_readers(p);
	vec_free(&p->fields);
	if (p->file)
		parquet_file_free(p->file);
	free(p);
}
