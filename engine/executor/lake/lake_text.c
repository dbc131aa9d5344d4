/* roost_text({files, format, fields}): VARCHAR columns, each with `at` (its position in a line; absent: the line's number) and
 * `of` (the table's FIELD, if it is nested or binary). */
#include "engine/common/formats/field.h"
#include "engine/common/formats/serde.h"
#include "engine/executor/lake/lake_reader.h"
#include "lib/data/json.h"

enum { CHUNK_BYTES = 16 * 1024 * 1024 };

struct column {
	int64_t at;
	const json_t *of;
};

struct text {
	struct lines *lines;
	struct serde *serde;
	size_t width;
	VEC(struct column) columns;
};

static void text_close(void *state)
{
	struct text *t = state;
	lines_close(t->lines);
	serde_free(t->serde);
	vec_free(&t->columns);
	free(t);
}

static int text_open(const json_t *argument, const json_t *file, struct str bytes, void **ret,
                     struct err *err)
{
	const json_t *format = json_object_get(argument, "format");
	struct text *t = *ret = xcalloc(1, sizeof(*t));
	t->serde = serde_new(format);
	DATA_EACH(field, field_kids(argument)) {
		struct column c = { data_get_int(field, "at", -1), json_object_get(field, "of") };
		vec_push(&t->columns, c);
		t->width = c.at >= (int64_t)t->width ? (size_t)c.at + 1 : t->width;
	}
	return lines_open(bytes,
	                  (struct lines_options){ data_text(file, "shown"),
	                                          str_of(data_text(format, "line")),
	                                          data_get_int(format, "skip", 0),
	                                          data_get_int(format, "footer", 0) },
	                  &t->lines, err);
}

static void put(const struct text *t, struct column c, duckdb_vector v, idx_t row)
{
	char number[24];
	struct str text =
		c.at >= 0 ? serde_field(t->serde, (size_t)c.at, c.of)
			  : (struct str){ number,
		                          (size_t)snprintf(number, sizeof(number), "%lld",
		                                           (long long)lines_number(t->lines)) };
	if (text.p) {
		duckdb_vector_assign_string_element_len(v, row, text.p, text.len);
	} else {
		duckdb_vector_ensure_validity_writable(v);
		duckdb_validity_set_row_invalid(duckdb_vector_get_validity(v), row);
	}
}

/* Returns 0 or LINES_END, and adds the lines that it reads to *bytes. */
static int next_row(const struct text *t, size_t *bytes, struct err *err)
{
	struct str line;
	if (serde_split_rest(t->serde))
		return 0;
	do {
		const int rc = lines_next(t->lines, &line, err);
		if (rc)
			return rc;
	} while (!serde_split(t->serde, line, t->width));
	*bytes += line.len;
	return 0;
}

static int text_read(void *state, const duckdb_vector *vectors, struct err *err)
{
	const struct text *t = state;
	idx_t rows = 0, most = duckdb_vector_size();
	int rc = 0;
	for (size_t bytes = 0;
	     rows < most && bytes < CHUNK_BYTES && (rc = next_row(t, &bytes, err)) == 0; rows++)
		for (size_t i = 0; i < t->columns.n; i++)
			if (vectors[i])
				put(t, t->columns.v[i], vectors[i], rows);
	return rc < 0 ? rc : (int)rows;
}

const struct duck_lake_reader duck_text_reader = { "roost_text", text_open, text_read, text_close };
