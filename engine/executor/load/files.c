/* The schema of FILES() comes from a sample, so every file is checked against it when it is read. */
#include "engine/executor/load/files.h"

#include <errno.h>

#include "engine/common/formats/field_merge.h"
#include "engine/executor/input/input.h"
#include "engine/executor/lake/lake.h"
#include "engine/executor/output/output.h"
#include "engine/common/types/names.h"
#include "lib/data/json.h"

static int csv_input(struct duck_task *t, const json_t *input, struct err *err)
{
	_cleanup_json_ json_t *load =
		json_pack("{s:O, s:O, s:[], s:o}", "name", data_get(input, "name"), "columns",
	                  data_get(input, "columns"), "path", "options",
	                  json_deep_copy(data_get(input, "lake.files.csv")));
	json_t *options = json_object_get(load, "options");
	json_object_set(options, "zone", data_get(input, "lake.zone"));
	json_object_set(options, "files", json_object_get(input, "files"));
	DATA_EACH(file, json_object_get(input, "files"))
		json_array_append(json_object_get(load, "path"), json_object_get(file, "path"));
	_cleanup_columns_ struct duck_columns columns = { 0 };
	int rc = duck_columns_parse(data_get(input, "columns"), &columns, err);
	return rc < 0 ? rc : duck_input_file(t, load, &columns, err);
}

/* Integers from 2^53 on may change as DOUBLE. */
static void guard_integers(struct duck_input *in, const char *column)
{
	autofree char *select = in->select, *name = duck_quoted(column, '"');
	autofree char *why =
		xasprintf("FILES(): column %s is DOUBLE in some files and has integers too large "
	                  "for it in others; set its type in \"schema\"",
	                  column);
	autofree char *message = duck_quoted(why, '\'');
	in->select = xasprintf("SELECT * REPLACE (CASE WHEN abs(%1$s) BETWEEN 9007199254740992 AND "
	                       "1e19 THEN error(%2$s) ELSE %1$s END AS %1$s) FROM (%3$s)",
	                       name, message, select);
}

static int check_column(struct duck_task *t, const json_t *input, const json_t *field,
                        struct err *err)
{
	const char *name = data_text(field, "name");
	bool inferred = data_get_bool(input, "lake.files.inferred", false), integers = false;
	const json_t *checked = NULL; /* neighbours usually share their fields */
	DATA_EACH(file, json_object_get(input, "files")) {
		const json_t *stored = field_by_name(field_kids(file), name);
		if (stored && stored == checked)
			continue;
		checked = stored;
		if (!stored && field_kids(file) && !data_get_bool(input, "lake.files.fill", false))
			return err_set(
				err, -EINVAL,
				"FILES(): %s has no column %s; set \"fill_mismatch_column_with\" = "
				"\"null\" to read it as NULL",
				data_text(file, "shown"), name);
		if (stored && inferred && !field_holds(field, stored))
			return err_set(err, -EINVAL,
			               "FILES(): column %s is %.100s in %s, but %.100s in the "
			               "sampled files; raise \"auto_detect_sample_files\"",
			               name, data_text(stored, "type"), data_text(file, "shown"),
			               data_text(field, "type"));
		integers |= types_kind_of(data_text(stored, "type")) == TYPES_BIGINT;
	}
	if (inferred && integers && types_kind_of(data_text(field, "type")) == TYPES_DOUBLE)
		guard_integers(&t->inputs.v[t->inputs.n - 1], name);
	return 0;
}

int duck_files_input(struct duck_task *t, const json_t *input, struct err *err)
{
	if (data_get(input, "lake.files.csv") && data_get(input, "files.0"))
		return csv_input(t, input, err);
	int rc = duck_input(t, input, err);
	DATA_EACH(field, data_get(input, "lake.fields"))
		if (rc == 0 && !data_get_bool(field, "partition", false))
			rc = check_column(t, input, field, err);
	return rc;
}

int duck_output_schema(struct duck_task *t, const json_t *output, json_t *reply, struct err *err)
{
	_cleanup_json_ json_t *file = json_deep_copy(output);
	(void)t;
	int rc = duck_orc_describe(file, err);
	return rc < 0 ? rc : json_object_set(reply, "fields", json_object_get(file, "fields"));
}
