/* Values that the columns of an existing table would change: the load stops, or widens the columns. */
#include <sys/param.h>

#include "engine/common/import/import_priv.h"
#include "engine/common/types/types.h"

enum { TYPE_MAX = 64, VARCHAR_MAX = 1048576 };

/* SHOW COLUMNS has "int(11)" and "decimal(18, 2)", and Parquet files "DECIMAL(9,2)". */
static bool is_exact(const char *type, int *ret_scale)
{
	static const char *const names[] = { "tinyint",  "smallint", "int", "bigint",
		                             "largeint", "decimal",  NULL };
	const char *comma = strchr(type, ',');
	*ret_scale = comma ? (int)strtol(comma + 1, NULL, 10) : 0;
	return import_is_one_of((struct str){ type, strcspn(type, "(0123456789") }, names);
}

bool import_is_numeric(const char *type)
{
	return is_exact(type, &(int){ 0 }) || str_caseeqs(str_of(type), "double") ||
	       str_caseeqs(str_of(type), "float");
}

static long size_in(const char *type)
{
	const char *open = strchr(type, '(');
	return open ? strtol(open + 1, NULL, 10) : 0;
}

/* Whether the file has a value that is too long or too large for the type; then out is one with room. */
static bool overflows(const char *old, const struct import_column *c, char out[TYPE_MAX])
{
	static const char *const integers[] = { "tinyint", "smallint", "int", "bigint" };
	const struct str name = { old, strcspn(old, "(0123456789") };
	int scale = 0;
	if (str_eqs(name, "varchar") || str_eqs(name, "char")) {
		(void)snprintf(out, TYPE_MAX, "%s", c->sql_type);
		return size_in(old) && (size_t)size_in(old) < MIN(c->longest, VARCHAR_MAX);
	}
	if (c->type != IMPORT_EXACT || !is_exact(old, &scale))
		return false;
	int places = MAX(scale, c->shape.scale);
	bool decimal = str_eqs(name, "decimal");
	if (decimal || places || c->shape.bits > 64)
		(void)snprintf(out, TYPE_MAX, "DECIMAL(%d, %d)", TYPES_DECIMAL_MAX, places);
	else
		(void)snprintf(out, TYPE_MAX, "BIGINT");
	for (size_t i = 0; i < ARRAY_LEN(integers); i++)
		if (str_eqs(name, integers[i]))
			return c->shape.bits > 8 << i;
	return decimal && c->shape.bits > 1 && c->digits > size_in(old) - scale &&
	       c->digits + places <= TYPES_DECIMAL_MAX;
}

/* The type that holds both the table's values and the file's; false: there is none. */
static bool wider_type(const char *old, const struct import_column *c, char out[TYPE_MAX])
{
	int have = 0, want = 0;
	if (c->type == IMPORT_STRING && c->outlier && import_is_numeric(old))
		(void)snprintf(out, TYPE_MAX, "STRING");
	else if (strcmp(old, "date") == 0 && strcmp(c->sql_type, "DATETIME") == 0)
		(void)snprintf(out, TYPE_MAX, "DATETIME");
	else if (is_exact(old, &have) && is_exact(c->sql_type, &want) && want > have)
		(void)snprintf(out, TYPE_MAX, "DECIMAL(%d, %d)", TYPES_DECIMAL_MAX, want);
	else
		return false;
	return true;
}

/* Text that is not converted here is read by the server, with the year first and a decimal point. */
static int check_unconverted(const struct import *im, const struct import_column *c,
                             struct err *err)
{
	bool text = c->type == IMPORT_STRING && c->outlier;
	if (text && c->local_dates && c->stored_as_date)
		return err_set(err, -EINVAL,
		               "column '%s': %s is not a date in the format of the others", c->name,
		               c->outlier);
	if (c->short_date)
		return err_set(err, -EINVAL,
		               "column '%s': %s would be read with the year first; write dates as "
		               "in 31.01.2026, or specify --date-order ymd if that is right",
		               c->name, c->short_date);
	if (text && c->decimal_comma && !(im->target && im->job->options.widen))
		return err_set(
			err, -EINVAL,
			"column '%s': %s is not a number in the format of the others; correct it%s",
			c->name, c->outlier,
			im->job->n_files > 1 ? ", or load the files separately" : "");
	return 0;
}

int import_find_misfits(struct import *im, struct err *err)
{
	for (size_t i = 0; i < im->columns.n; i++) {
		const struct import_column *c = &im->columns.v[i];
		const json_t *target = import_target(im, str_of(c->name));
		if (check_unconverted(im, c, err) < 0)
			return err->code;
		if (im->job->options.round)
			continue;
		if (c->type == IMPORT_EXACT && c->rounded)
			json_object_set_new(im->misfits, c->name,
			                    data_json_string(c->rounded, "?"));
		char type[TYPE_MAX];
		if (overflows(data_text(target, "1"), c, type))
			json_object_set_new(
				im->misfits, c->name,
				c->type == IMPORT_EXACT
					? json_sprintf("a number of %d digits", c->digits)
					: json_sprintf("a text of %zu bytes", c->longest));
		/* The server would accept 01067 as a number. */
		if (c->type == IMPORT_STRING && c->outlier && !c->declared &&
		    import_is_numeric(data_text(target, "1")))
			json_object_set_new(im->misfits, c->name,
			                    data_json_string(c->outlier, "?"));
	}
	return 0;
}

static void add_change(const json_t *target, const char *type, struct buf *out)
{
	(void)buf_adds(out, out->len ? ", MODIFY COLUMN " : " MODIFY COLUMN ");
	buf_add_quoted(out, data_text(target, "0"), '`');
	(void)buf_addf(out, " %s%s", type, data_is(target, "2", "NO") ? " NOT NULL" : "");
	if (!data_get_str(target, "4"))
		return;
	(void)buf_adds(out, " DEFAULT ");
	buf_add_quoted(out, data_text(target, "4"), '\'');
}

int import_plan_widening(struct import *im, struct buf *changes, struct err *err)
{
	const struct import_options *o = &im->job->options;
	for (size_t i = 0; i < im->columns.n; i++) {
		const struct import_column *c = &im->columns.v[i];
		const json_t *target = import_target(im, str_of(c->name)), *example = NULL;
		const char *name, *old = target ? data_text(target, "1") : c->sql_type;
		char type[TYPE_MAX];
		json_t *one;
		json_object_foreach(im->misfits, name, one)
		{
			example = str_caseeqs(str_of(name), c->name) ? one : example;
		}
		if (!example)
			continue;
		bool large = target && overflows(old, c, type);
		bool possible = large || (target && !c->declared && wider_type(old, c, type));
		/* One mistyped amount must not turn a column into text unasked. */
		bool allowed = o->widen || (o->replace && (large || c->type != IMPORT_STRING));
		if (large && !allowed)
			return err_set(err, -ERANGE,
			               "column '%s' is %s and cannot hold %s; specify --widen to "
			               "change it to %s",
			               c->name, old, json_string_value(example), type);
		if (!possible || !allowed) {
			autofree char *choice =
				possible ? xasprintf("specify --widen to change it to %s", type)
					 : xstrdup("change its type");
			return err_set(
				err, -ERANGE,
				"column '%s' is %s and cannot hold %s exactly; %s, or specify "
				"--round to store the nearest value that fits",
				c->name, old, json_string_value(example), choice);
		}
		add_change(target, type, changes);
		autofree char *note =
			xasprintf("Widening column '%s' from %s to %s because of %s\n", c->name,
		                  old, type, json_string_value(example));
		im->job->report(im->job->arg, note);
	}
	return changes->len ? 0
	                    : err_set(err, -ERANGE,
	                              "values would be rounded or truncated; specify --round");
}
