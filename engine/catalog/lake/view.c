/* The definitions of views: Athena's and Trino's in Glue, and Iceberg's (iceberg.apache.org/view-spec). */
#include "engine/catalog/lake/lake_priv.h"
#include "lib/data/base64.h"

#define PRESTO_START "/* Presto View:"
#define PRESTO_END "*/"

/* Takes the text before the first separator outside parentheses and quotes. */
static struct str take_until(struct str *rest, char separator)
{
	const struct str all = str_trim(*rest);
	size_t n = 0;
	bool quoted = false;
	for (int depth = 0; n < all.len && (quoted || depth || all.p[n] != separator); n++) {
		quoted ^= all.p[n] == '"';
		depth += quoted ? 0 : (all.p[n] == '(') - (all.p[n] == ')');
	}
	*rest = n < all.len ? (struct str){ all.p + n + 1, all.len - n - 1 } : STR_LIT("");
	return str_trim((struct str){ all.p, n });
}

static struct str unquoted(struct str name)
{
	return name.len > 1 && *name.p == '"' ? (struct str){ name.p + 1, name.len - 2 } : name;
}

/* The FIELD of a type as Trino prints it. NOLINTNEXTLINE(misc-no-recursion): FIELD_DEPTH_MAX */
static json_t *trino_field(struct str name, struct str type, int depth)
{
	struct str inside = type;
	const struct str word = take_until(&inside, '(');
	const bool is_row = str_caseeqs(word, "row"), is_map = str_caseeqs(word, "map");
	autofree char *text = str_dup(str_trim(type));
	if (str_caseeqs(word, "real"))
		return field_new(name, "FLOAT");
	if (strncasecmp(text, "timestamp", strlen("timestamp")) == 0)
		return field_new(name, "TIMESTAMP");
	if ((!is_row && !is_map && !str_caseeqs(word, "array")) || !str_ends(inside, ")") ||
	    depth == FIELD_DEPTH_MAX)
		return field_declared(name, text);
	json_t *kids = json_array();
	for (inside.len--; inside.len;) {
		struct str item = take_until(&inside, ',');
		const struct str member =
			is_row ? unquoted(take_until(&item, ' ')) : STR_LIT("element");
		json_array_append_new(kids, trino_field(member, item, depth + 1));
	}
	json_t *field = field_new_nested(name, is_row ? "struct" : is_map ? "map" : "list", kids);
	return field ? field : field_declared(name, text);
}

static json_t *definition(const struct lake_table *t, const char *sql, const char *dialect,
                          const char *catalog, const char *db)
{
	const char *own = data_text(t->is, json_object_get(t->is, "link") ? "link.db" : "db");
	return json_pack("{s:s, s:s, s:s, s:s}", "sql", sql, "dialect", dialect, "catalog", catalog,
	                 "db", *db ? db : own);
}

static int open_presto(struct lake_table *t)
{
	struct str text = str_trim(data_str(json_object_get(t->is, "view_text")));
	_cleanup_buf_ struct buf decoded = BUF_INIT(JSON_TEXT_MAX);
	_cleanup_json_ json_t *is = NULL;
	if (data_get(t->is, "raw.ViewDefinition.Representations.0") ||
	    data_get_bool(t->is, "raw.IsMultiDialectView", false))
		return err_set(t->m->err, -ENOTSUP,
		               "a multi-dialect view of Glue is not supported, because it runs "
		               "with its definer's privileges");
	if (!str_starts(text, PRESTO_START) || !str_ends(text, PRESTO_END))
		return err_set(t->m->err, -ENOTSUP,
		               "a view of another engine is not supported; Athena's and Trino's in "
		               "Glue are");
	if (data_get_bool(t->is, "link.foreign", false)) /* its names mean other tables here */
		return err_set(t->m->err, -ENOTSUP,
		               "a view behind a resource link needs a catalog with its owner's "
		               "\"aws.glue.catalog_id\" and region");
	text = (struct str){ text.p + strlen(PRESTO_START),
		             text.len - strlen(PRESTO_START PRESTO_END) };
	if (data_base64_decode(str_trim(text), &decoded) < 0 ||
	    data_json_parse(buf_str(&decoded), &is, NULL) < 0)
		return err_set(t->m->err, -EBADMSG, "the view's definition is not JSON in Base64");
	t->fields = json_array();
	DATA_EACH(column, json_object_get(is, "columns"))
		json_array_append_new(t->fields, trino_field(str_of(data_text(column, "name")),
		                                             str_of(data_text(column, "type")), 0));
	const bool by_trino = data_get(t->is, "parameters.trino_version") &&
	                      strcasecmp(data_text(is, "catalog"), "awsdatacatalog") != 0;
	t->view = definition(t, data_text(is, "originalSql"), by_trino ? "trino" : "athena",
	                     data_text(is, "catalog"), data_text(is, "schema"));
	return 0;
}

static const json_t *best_representation(const json_t *all)
{
	static const char *const dialects[] = { "starrocks", "trino", "athena" };
	for (size_t i = 0; i < ARRAY_LEN(dialects); i++)
		DATA_EACH(one, all)
			if (data_is(one, "type", "sql") &&
			    strcasecmp(data_text(one, "dialect"), dialects[i]) == 0)
				return one;
	return json_array_get(all, 0);
}

static int open_iceberg(struct lake_table *t, const json_t *metadata)
{
	_cleanup_buf_ struct buf db = BUF_INIT(JSON_TEXT_MAX);
	if (data_get_int(metadata, "format-version", 1) != 1)
		return err_set(t->m->err, -ENOTSUP,
		               "only Iceberg views of format version 1 are supported");
	const json_t *version =
		lake_current(metadata, "versions", "version-id", "current-version-id");
	const json_t *best = best_representation(json_object_get(version, "representations"));
	DATA_EACH(level, json_object_get(version, "default-namespace"))
		(void)buf_addf(&db, "%s%s", level_at ? "." : "", data_str(level).p);
	t->fields = lake_schema_fields(
		metadata, data_find_int(json_object_get(metadata, "schemas"), "schema-id",
	                                data_get_int(version, "schema-id", -1)));
	t->view = definition(t, data_text(best, "sql"), data_text(best, "dialect"),
	                     data_text(version, "default-catalog"), buf_cstr(&db));
	return 0;
}

int lake_view_open(struct lake_table *t)
{
	const json_t *metadata = json_object_get(t->is, "view_metadata");
	const int rc = metadata ? open_iceberg(t, metadata) : open_presto(t);
	if (rc == 0 && (!*data_text(t->view, "sql") || !json_array_size(t->fields)))
		return err_set(t->m->err, -EBADMSG,
		               "the view's definition lacks its query or its columns");
	return rc;
}
