/* A query's predicates on Hive partitions: evaluated here, and written in the syntax that Glue and the Hive metastore share. */
#include "engine/catalog/lake/lake_priv.h"

enum { FILTER_MAX = 2000 /* Glue's limit is 2,048 */ };

struct candidate {
	const struct lake_table *t;
	const json_t *values;
};

static bool may_hold(const struct lake_test *leaf, void *arg)
{
	const struct candidate *c = arg;
	const json_t *field = json_array_get(c->t->fields, leaf->column);
	const json_t *value = json_array_get(c->values, (size_t)data_get_int(field, "at", 0));
	if (!data_get_bool(field, "partition", false) || !value || json_is_false(value))
		return true;
	if (json_is_array(value)) {
		const struct datum low = datum_parse(lake_type(field),
		                                     data_str(json_array_get(value, 0))),
				   high = datum_parse(lake_type(field),
		                                      data_str(json_array_get(value, 1)));
		return !low.known || !high.known ||
		       lake_overlaps(leaf, NULL, &(struct lake_range){ low, high, .values = true });
	}
	struct datum d = datum_parse(lake_type(field), data_str(value));
	return lake_overlaps(leaf, NULL,
	                     &(struct lake_range){ d, d, !json_is_string(value) || !d.known,
	                                           json_is_string(value) });
}

bool lake_hive_may_pass(const struct lake_table *t, const struct lake_test *test,
                        const json_t *values)
{
	return lake_may_pass(test, may_hold, &(struct candidate){ t, values });
}

/* Ranges only over strings that every collation orders alike. */
static bool is_portable(struct str text, bool equal)
{
	return text.len &&
	       strspn(text.p,
	              equal ? "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-./: "
	                    : "0123456789-") >= text.len;
}

static void add_range(const json_t *field, const struct lake_test *test, bool typed,
                      struct buf *out)
{
	struct types_type type = lake_type(field);
	const char *quote = types_is_integer(type) ? "" : "'";
	bool equal =
		test->low.known && test->high.known && datum_compare(test->low, test->high) == 0;
	if (!data_get_bool(field, "partition", false))
		return;
	for (int end = 0; end < 2 - equal; end++) {
		struct datum d = end ? test->high : test->low;
		if (!d.known || !(type.kind == TYPES_VARCHAR ? is_portable(d.text, equal)
		                                             : typed && (types_is_integer(type) ||
		                                                         type.kind == TYPES_DATE)))
			continue;
		(void)buf_addf(out, "%s%s %s %s", out->len ? " AND " : "", data_text(field, "name"),
		               equal ? "="
		               : end ? "<="
		                     : ">=",
		               quote);
		datum_print(type, d, out);
		(void)buf_adds(out, quote);
	}
}

/* "": true of all partitions. */
static char *filter_of(const struct lake_table *t, const struct lake_test *test, bool typed)
{
	_cleanup_buf_ struct buf out = BUF_INIT(FILTER_MAX);
	bool any = test->kind == LAKE_ANY && test->kids.n > 1;
	if (test->kind == LAKE_RANGE)
		add_range(json_array_get(t->fields, test->column), test, typed, &out);
	for (size_t i = 0; i < test->kids.n; i++) {
		autofree char *kid = filter_of(t, &test->kids.v[i], typed);
		if (any && !*kid)
			return xstrdup("");
		if (any)
			(void)buf_addf(&out, strstr(kid, " AND ") ? "%s(%s)" : "%s%s",
			               i ? " OR " : "(", kid);
		else if (*kid && out.len + strlen(" AND ") + strlen(kid) <= out.max)
			(void)buf_addf(&out, "%s%s", out.len ? " AND " : "", kid);
	}
	(void)buf_adds(&out, any ? ")" : "");
	return xstrdup(out.overflow ? "" : buf_cstr(&out));
}

/* A metastore rejects a filter on a number or date if any partition's value is not one, and a column that is named as a keyword. */
json_t *lake_hive_filters(const struct lake_table *t, const struct lake_test *test)
{
	autofree char *all = filter_of(t, test, true), *strings = filter_of(t, test, false);
	return json_pack("[s*, s*, s]", *all ? all : NULL,
	                 *strings && strcmp(all, strings) != 0 ? strings : NULL, "");
}
