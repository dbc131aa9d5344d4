#include "engine/common/exec/form.h"

#include <sys/param.h>

#include "lib/data/json.h"

enum { NARROW_COLUMNS_MAX = 128, FEW_DISTINCT_MAX = 16 };

struct found {
	bool star, order;
	size_t columns, distinct_aggregates;
};

static bool is_sorted(const json_t *node)
{
	DATA_EACH(modifier, json_object_get(node, "modifiers"))
		if (data_is(modifier, "type", "ORDER_MODIFIER"))
			return true;
	return false;
}

static void look(const json_t *node, struct found *f)
{
	const char *key;
	json_t *value;
	DATA_EACH(item, node)
		look(item, f);
	if (!json_is_object(node))
		return;
	const struct str class = data_str(json_object_get(node, "class"));
	f->star |= str_eqs(class, "STAR");
	f->order |= is_sorted(node);
	if (!class.len)
		f->columns = MAX(f->columns, json_array_size(json_object_get(node, "select_list")));
	else if (str_eqs(class, "FUNCTION"))
		f->distinct_aggregates += json_is_true(json_object_get(node, "distinct"));
	json_object_foreach((json_t *)(uintptr_t)node, key, value) look(value, f);
}

void exec_form_note_size(json_t *form, size_t columns, size_t distinct_aggregates)
{
	if (columns > NARROW_COLUMNS_MAX)
		json_object_set_new(form, "wide", json_true());
	if (distinct_aggregates > FEW_DISTINCT_MAX)
		json_object_set_new(form, "many_distinct", json_true());
}

json_t *exec_form(const json_t *ast)
{
	const json_t *node = data_get(ast, "statements.0.node");
	if (!node || data_get(ast, "statements.1"))
		return NULL;
	struct found f = { 0 };
	look(node, &f);
	bool limit = json_is_object(json_object_get(node, "sample"));
	DATA_EACH(modifier, json_object_get(node, "modifiers"))
		limit |= !data_is(modifier, "type", "ORDER_MODIFIER") &&
		         !data_is(modifier, "type", "DISTINCT_MODIFIER");
	bool plain = data_is(node, "type", "SELECT_NODE") && !data_get(node, "cte_map.map.0");
	json_t *form = json_pack("{s:s, s:b, s:b, s:b}", "order",
	                         is_sorted(node) ? "sorted"
	                         : f.order       ? "inner"
	                                         : "none",
	                         "plain", plain, "limit", limit, "star", f.star);
	exec_form_note_size(form, f.columns, f.distinct_aggregates);
	return form;
}
