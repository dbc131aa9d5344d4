/* The command reseal. It finds strings by digest, so it cannot undo a concurrent change, and its record holds no clear text. */
#include "engine/catalog/state/meta_priv.h"
#include "engine/catalog/state/access/secret.h"
#include "lib/data/json.h"

static const char *replacement(const json_t *texts, const char *name, const char *value)
{
	autofree char *digest = value ? meta_secret_digest(name, value) : NULL;
	return digest ? json_string_value(json_object_get(texts, digest)) : NULL;
}

static void replace_text(const json_t *texts, const char *name, char **text)
{
	const char *now = replacement(texts, name, *text);
	if (!now)
		return;
	mem_free_secret(*text);
	*text = xstrdup(now);
}

/* Strings can be shared, so they are replaced in their containers. NOLINTNEXTLINE(misc-no-recursion): the parser limits the depth */
static void replace_members(const json_t *texts, json_t *object)
{
	for (void *at = json_object_iter(object); at; at = json_object_iter_next(object, at)) {
		json_t *value = json_object_iter_value(at);
		const char *name = json_object_iter_key(at),
			   *now = replacement(texts, name, json_string_value(value));
		replace_members(texts, value);
		for (size_t i = 0; i < json_array_size(value); i++) {
			const char *item = replacement(texts, name,
			                               json_string_value(json_array_get(value, i)));
			if (item)
				json_array_set_new(value, i, json_string(item));
		}
		if (now)
			json_object_iter_set_new(object, at, json_string(now));
	}
}

int meta_apply_reseal(struct meta_state *s, const json_t *p, json_t **ret_result, struct err *err)
{
	const json_t *texts = json_object_get(p, "texts");
	(void)ret_result, (void)err;
	replace_members(texts, s->definitions);
	for (size_t i = 0; i < s->tables.n; i++) {
		struct meta_table *t = s->tables.v[i];
		if (json_object_get(t->properties, META_MATERIALIZED))
			replace_members(texts, t->properties);
		if (t->view)
			replace_text(texts, META_SECRET_QUERY, &t->view->query);
		for (size_t k = 0; t->view && k < t->n_columns; k++)
			replace_text(texts, META_SECRET_COLUMN, &t->columns[k].name);
	}
	s->resealed = true;
	return 0;
}

void meta_secret_each_table(struct meta *m, void (*visit)(void *arg, const struct meta_table *t),
                            void *arg)
{
	meta_rdlock(m);
	for (size_t i = 0; i < m->state.tables.n; i++)
		visit(arg, m->state.tables.v[i]);
	meta_rdunlock(m);
}
