/* Finds a file whose rows the table has already. The table's rows decide, so a file can be loaded again after they were deleted. */
#include "engine/import/keys.h"

enum { FIRST_ROWS = 16, COLUMNS_MAX = 32, FIELD_MAX = 200 };

/* Samples the first rows, and then each row whose number is a power of two. */
void import_repeat_sample(struct import_rows *r)
{
	const int64_t n = ++r->converted;
	if (!r->im->checks_repeats || (n > FIRST_ROWS && n & (n - 1)))
		return;
	_cleanup_buf_ struct buf test = BUF_INIT(IMPORT_CHUNK);
	for (size_t i = 0; i < MIN(r->im->columns.n, COLUMNS_MAX); i++) {
		const struct import_column *c = &r->im->columns.v[i];
		const struct str field = r->written[i];
		const bool is_exact = c->type == IMPORT_EXACT || c->type == IMPORT_DATE ||
		                      c->type == IMPORT_STRING || c->type == IMPORT_EMPTY;
		if (c->omitted)
			continue;
		/* A row with a value that cannot be compared proves nothing. */
		if (!is_exact || *field.p == '"' || field.len > FIELD_MAX)
			return;
		(void)buf_addf(&test, "%s%s", test.len ? " AND " : "", c->quoted);
		if (str_eqs(field, "\\N")) {
			(void)buf_adds(&test, " IS NULL");
		} else if (c->type == IMPORT_EXACT) {
			(void)buf_addf(&test, " = %.*s", STR_ARG(field));
		} else {
			(void)buf_adds(&test, " = ");
			import_add_literal(&test, field);
		}
	}
	r->samples = r->samples ? r->samples : json_array();
	json_array_append_new(r->samples, json_string(buf_cstr(&test)));
}

/* A user who may not read the table gets no check. */
void import_repeat_check(const struct import_rows *r)
{
	_cleanup_buf_ struct buf all = BUF_INIT(IMPORT_ROW_MAX), any = BUF_INIT(IMPORT_ROW_MAX);
	_cleanup_json_ json_t *found = NULL;
	DATA_EACH(test, r->samples) {
		(void)buf_addf(&all, "%scount(if(%s, 1, NULL)) > 0", test_at ? " AND " : "",
		               data_str(test).p);
		(void)buf_addf(&any, "%s(%s)", test_at ? " OR " : "", data_str(test).p);
	}
	if (all.len)
		(void)import_sql(r->im->job, &found, NULL,
		                 IMPORT_SELECT "count(*) FROM %s WHERE %s HAVING %s", r->im->quoted,
		                 buf_cstr(&any), buf_cstr(&all));
	if (json_array_size(found))
		import_problem(
			r->im, NULL,
			"%s seems to be loaded already: the table has all %zu rows that were "
			"compared, from its first on; specify --accept repeated-file to add "
			"its rows again",
			r->in->name, json_array_size(r->samples));
}
