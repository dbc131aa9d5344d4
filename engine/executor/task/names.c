#include "engine/executor/task/names.h"

#include <errno.h>

#include "engine/executor/preagg/table.h"
#include "engine/executor/scan/function.h"
#include "engine/executor/scan/source.h"

static _Thread_local const struct duck_task *current;

void duck_names_use(const struct duck_task *t)
{
	current = t;
}

/* NULL if it is qualified. */
static char *wanted_name(duckdb_v2_replacement_scan_info_handle info)
{
	char *found = NULL;
	duckdb_v2_qname_handle name = NULL;
	duckdb_v2_identifier_t part;
	idx_t parts = 0;
	if (!duckdb_v2_replacement_scan_get_name(info, &name, NULL) &&
	    !duckdb_v2_qname_get_part_count(name, &parts, NULL) && parts == 1 &&
	    !duckdb_v2_qname_get_part(name, 0, &part, NULL) && part.len)
		found = xstrndup(part.ptr, part.len);
	(void)duckdb_v2_qname_destroy(&name);
	return found;
}

static const struct duck_input *named(const char *name)
{
	for (size_t i = 0; i < current->inputs.n; i++)
		if (str_caseeqs(str_of(name), current->inputs.v[i].name))
			return &current->inputs.v[i];
	return NULL;
}

static void use_function(duckdb_v2_replacement_scan_info_handle info,
                         duckdb_v2_context_handle context, const char *function, const char *token,
                         duckdb_v2_error_info_handle *error)
{
	duckdb_v2_factory_handle factory = NULL;
	duckdb_v2_qname_handle name = NULL;
	duckdb_v2_value_handle value = NULL;
	if (!duckdb_v2_context_get_factory(context, &factory, error) &&
	    !duckdb_v2_qname_create(DUCK_V2_STR(function), 1, &name, error) &&
	    !duckdb_v2_value_create_varchar(factory, DUCK_V2_STR(token), &value, error) &&
	    !duckdb_v2_replacement_scan_set_function_name(info, name, error))
		(void)duckdb_v2_replacement_scan_add_argument(info, value, error);
	(void)duckdb_v2_value_destroy(&value);
	(void)duckdb_v2_qname_destroy(&name);
}

/* A table function costs less to plan than a subquery over it. */
static void resolve(duckdb_v2_replacement_scan_info_handle info, duckdb_v2_context_handle context,
                    duckdb_v2_error_info_handle *error)
{
	autofree char *name = wanted_name(info);
	if (!current || !name)
		return;
	const char *rows = json_string_value(json_object_get(current->row_tables, name));
	const struct duck_input *in = named(name);
	if (rows)
		use_function(info, context, PREAGG_FUNCTION, rows, error);
	else if (in && !(in->direct && current->is_direct))
		(void)duckdb_v2_replacement_scan_set_subquery(info, DUCK_V2_STR(in->select), error);
	else if (in && in->source)
		use_function(info, context, SCAN_FUNCTION, in->source->token, error);
	else if (in)
		use_function(info, context, "roost_exchange", in->token, error);
}

int duck_names_register(struct duck *d, struct err *err)
{
	duckdb_v2_factory_handle factory = NULL;
	duckdb_v2_replacement_scan_handle scan = NULL;
	bool failed = duckdb_v2_instance_get_factory(d->instance, &factory, NULL) ||
	              duckdb_v2_replacement_scan_create(factory, &scan, NULL) ||
	              duckdb_v2_replacement_scan_set_callback(scan, resolve, NULL) ||
	              duckdb_v2_instance_register_replacement_scan(d->instance, scan, NULL);
	(void)duckdb_v2_replacement_scan_destroy(&scan);
	return failed ? err_set(err, -EIO, "cannot register the names of inputs") : 0;
}
