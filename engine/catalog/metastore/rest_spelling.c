/* A REST server may find a table under other spellings: it can fold all of Unicode, trim spaces, or take a control character for a
 * namespace separator. Its answer has no name, so the stored one is searched among those that it lists. */
#include "engine/catalog/metastore/rest_spelling.h"

#include <ctype.h>

#include "engine/catalog/metastore/metastore_priv.h"

static bool is_plain(struct str name)
{
	for (size_t i = 0; i < name.len; i++)
		if (!isalnum((unsigned char)name.p[i]) && name.p[i] != '_' && name.p[i] != '-')
			return false;
	return name.len;
}

static bool is_plain_namespace(const char *db)
{
	for (struct str rest = str_of(db), level; str_split(&rest, '.', &level);)
		if (!is_plain(level))
			return false;
	return true;
}

/* Policies ignore the case of ASCII letters anyway. */
static bool is_listed(const json_t *names, const char *name)
{
	DATA_EACH(listed, names)
		if (str_caseeqs(data_str(listed), name))
			return true;
	return false;
}

/* Returns whether `stored` has the ASCII letters and digits of `asked`, in their order. */
static bool resembles(const char *asked, const char *stored)
{
	for (; *asked; asked++) {
		if (!isalnum((unsigned char)*asked))
			continue;
		while (*stored && tolower((unsigned char)*stored) != tolower((unsigned char)*asked))
			stored++;
		if (!*stored++)
			return false;
	}
	return true;
}

/* A login may be limited to some tables, and others may have been dropped meanwhile. */
static int unless_hidden(int rc)
{
	return rc == -ENOENT || rc == -EACCES ? 0 : rc;
}

/* Adds {db, name} for each table of the namespaces. Those that resemble the asked name come first. */
static int add_candidates(struct metastore *m, const json_t *asked, const json_t *namespaces,
                          json_t *candidates)
{
	const char *db = data_text(asked, "db"), *name = data_text(asked, "name");
	_cleanup_json_ json_t *others = json_array();
	DATA_EACH(in, namespaces) {
		_cleanup_json_ json_t *names = json_array();
		if (unless_hidden(metastore_rest.tables(m, data_str(in).p, names, NULL)) < 0)
			return m->err->code;
		if (str_eqs(data_str(in), db) && is_listed(names, name))
			return 0;
		DATA_EACH(listed, names) {
			const bool likely = resembles(db, data_str(in).p) &&
			                    resembles(name, data_str(listed).p);
			json_array_append_new(likely ? candidates : others,
			                      json_pack("{s:O, s:O}", "db", in, "name", listed));
		}
		if (metastore_bound(m, others) < 0 || metastore_bound(m, candidates) < 0)
			return m->err->code;
	}
	return json_array_extend(candidates, others);
}

static const char *uuid_of(const json_t *table)
{
	return data_text(table, data_get_bool(table, "view", false) ? "view_metadata.view-uuid"
	                                                            : "metadata.table-uuid");
}

/* A registered copy has the UUID too, and a concurrent commit changes the metadata file. So the UUID alone is the second choice. */
static int find_link(struct metastore *m, const json_t *candidates, json_t *table)
{
	DATA_EACH(name, candidates) {
		_cleanup_json_ json_t *other = NULL;
		if (unless_hidden(metastore_rest_load(m, data_text(name, "db"),
		                                      data_text(name, "name"), &other)) < 0)
			return m->err->code;
		if (!other || strcmp(uuid_of(other), uuid_of(table)) != 0)
			continue;
		if (strcmp(data_text(other, "metadata_location"),
		           data_text(table, "metadata_location")) == 0)
			return json_object_set(table, "link", name);
		if (*uuid_of(table) && !json_object_get(table, "link"))
			json_object_set(table, "link", name);
	}
	return 0;
}

int metastore_rest_find_spelling(struct metastore *m, json_t *table)
{
	const char *db = data_text(table, "db");
	_cleanup_json_ json_t *namespaces = json_array(), *candidates = json_array();
	const bool plain = is_plain_namespace(db), nested = strpbrk(db, "./" REST_LEVEL_MARK);
	if (!plain && unless_hidden(metastore_rest_namespaces(m, nested, namespaces)) < 0)
		return m->err->code;
	if (plain || is_listed(namespaces, db)) {
		if (is_plain(str_of(data_text(table, "name"))))
			return 0;
		json_array_clear(namespaces);
		json_array_append_new(namespaces, json_string(db));
	}
	return add_candidates(m, table, namespaces, candidates) < 0
	               ? m->err->code
	               : find_link(m, candidates, table);
}
