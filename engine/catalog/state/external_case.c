#include "engine/catalog/state/external_case.h"

#include <ctype.h>

#include "lib/base/mem.h"
#include "lib/data/json.h"

static struct str property(const json_t *properties, const char *name)
{
	autofree char *prefixed = xasprintf("iceberg.catalog.%s", name);
	const struct str value = data_str(json_object_get(properties, prefixed));
	return value.len ? value : data_str(json_object_get(properties, name));
}

bool meta_catalog_ignores_case(const json_t *definition)
{
	const json_t *properties = data_get(definition, "is.properties");
	const struct str type = data_str(json_object_get(properties, "type"));
	if (!type.len || str_caseeqs(type, "jdbc"))
		return false;
	const struct str kind =
		property(properties, str_caseeqs(type, "iceberg") ? "iceberg.catalog.type"
	                             : str_caseeqs(type, "hive")  ? "hive.metastore.type"
	                                                          : "unified.metastore.type");
	if (str_caseeqs(kind, "rest"))
		return str_eqs(property(properties, "rest.signing-name"), "glue");
	return !kind.len || str_caseeqs(kind, "hive") || str_caseeqs(kind, "glue");
}

char *meta_catalog_fold(const json_t *definition, const char *name)
{
	char *folded = xstrdup(name);
	if (meta_catalog_ignores_case(definition))
		for (char *c = folded; *c; c++)
			*c = (char)tolower((unsigned char)*c);
	return folded;
}
