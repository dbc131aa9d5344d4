/* Resource groups: their properties, their changes, and their lines of a snapshot. */
#include <errno.h>
#include <string.h>

#include "engine/catalog/state/meta_priv.h"
#include "lib/data/json.h"

enum { BUILT_IN = 2 }; /* the first of the state's groups */

#define COUNT(name, max) { #name, offsetof(struct meta_group, name), max }
#define PART(name) COUNT(name, 0)
static const struct property {
	const char *name;
	size_t offset;
	int64_t max; /* 0: a part of 1 */
} properties[] = {
	COUNT(cpu_weight, 1024),
	COUNT(exclusive_cpu_cores, 1023),
	PART(mem_limit),
	PART(spill_mem_limit_threshold),
	COUNT(concurrency_limit, INT32_MAX),
	COUNT(big_query_cpu_second_limit, INT32_MAX),
	COUNT(big_query_scan_rows_limit, INT64_MAX),
	COUNT(big_query_mem_limit, INT64_MAX),
};

static int set_part(const char *name, struct str text, double *to, struct err *err)
{
	bool percent = str_ends(text, "%");
	double value = 0;
	if (str_to_double(str_trim((struct str){ text.p, text.len - percent }), &value) < 0 ||
	    value / 100 <= 0 || value > (percent ? 100 : 1))
		return err_set(err, SQL_ERR(1064),
		               "%s is '%.*s'; it should range from 0%% (excluded) to 100%%, as "
		               "'20%%' or '0.2'",
		               name, STR_ARG(text));
	*to = percent ? value / 100 : value;
	return 0;
}

static int set_property(struct meta_group *g, const char *name, struct str text, struct err *err)
{
	_cleanup_buf_ struct buf known = BUF_INIT(512);
	if (strcasecmp(name, "type") == 0 && str_caseeqs(text, "normal"))
		return 0;
	if (strcasecmp(name, "cpu_core_limit") == 0) /* its name before StarRocks 3.3.5 */
		name = "cpu_weight";
	for (const struct property *p = properties; p < properties + ARRAY_LEN(properties); p++) {
		void *field = (char *)g + p->offset;
		int64_t *count = field;
		(void)buf_addf(&known, "%s%s", known.len ? ", " : "", p->name);
		if (strcasecmp(name, p->name) != 0)
			continue;
		if (!p->max)
			return set_part(p->name, text, field, err);
		if (str_to_i64(text, count) == 0 && *count >= 0 && *count <= p->max)
			return 0;
		return err_set(err, SQL_ERR(1064),
		               "%s is '%.*s'; it should be an integer from 0 to %lld", p->name,
		               STR_ARG(text), (long long)p->max);
	}
	return err_set(err, SQL_ERR(1064),
	               "Unknown property '%.64s' of a resource group; there are %s", name,
	               buf_cstr(&known));
}

static int set_properties(struct meta_group *g, const json_t *p, struct err *err)
{
	const char *name;
	json_t *value;
	json_object_foreach(json_object_get(p, "properties"), name, value)
	{
		int rc = set_property(g, name, str_trim(str_of(json_string_value(value))), err);
		if (rc < 0)
			return rc;
	}
	return 0;
}

static struct meta_stored_group *find(const struct meta_state *s, const char *name)
{
	for (size_t i = 0; i < s->groups.n; i++)
		if (strcmp(s->groups.v[i].is.name, name) == 0)
			return &s->groups.v[i];
	return NULL;
}

static bool is_built_in(const struct meta_group *g)
{
	return g->id <= BUILT_IN;
}

/* g by itself and beside the others. cores: of the smallest worker; 0: there is none. */
static int check(const struct meta_state *s, const struct meta_group *g, int64_t cores,
                 struct err *err)
{
	double memory = 0;
	int64_t exclusive = 0;
	for (size_t i = BUILT_IN; i < s->groups.n; i++) {
		const struct meta_group *other = &s->groups.v[i].is;
		memory += other->id == g->id ? 0 : other->mem_limit;
		exclusive += other->id == g->id ? 0 : other->exclusive_cpu_cores;
	}
	if (is_built_in(g))
		return g->exclusive_cpu_cores
		               ? err_set(err, SQL_ERR(1064), "exclusive_cpu_cores of %s must be 0",
		                         g->name)
		               : 0;
	if (!g->cpu_weight == !g->exclusive_cpu_cores)
		return err_set(
			err, SQL_ERR(1064),
			"Exactly one of cpu_weight and exclusive_cpu_cores must be positive");
	if (g->mem_limit <= 0)
		return err_set(err, SQL_ERR(1064),
		               "mem_limit is absent; it should range from 0%% (excluded) to 100%%");
	if (memory + g->mem_limit > 1 + 1e-9)
		return err_set(err, SQL_ERR(1064),
		               "mem_limit is %.4g%%, and the other groups have %.4g%%; together "
		               "they can have 100%%",
		               100 * g->mem_limit, 100 * memory);
	if (cores > 0 && g->exclusive_cpu_cores && exclusive + g->exclusive_cpu_cores >= cores)
		return err_set(err, SQL_ERR(1064),
		               "exclusive_cpu_cores is %lld, and the other groups have %lld; "
		               "together they can have %lld, one less than the smallest worker",
		               (long long)g->exclusive_cpu_cores, (long long)exclusive,
		               (long long)cores - 1);
	return 0;
}

static bool has_classifier(const json_t *list, const json_t *conditions)
{
	for (size_t i = 0; i < json_array_size(list); i++) {
		_cleanup_json_ json_t *one = json_copy(json_array_get(list, i));
		(void)json_object_del(one, "id");
		if (json_equal(one, conditions))
			return true;
	}
	return false;
}

static int add_classifiers(const struct meta_state *s, struct meta_stored_group *g,
                           const json_t *list, int64_t *next_id, struct err *err)
{
	if (json_array_size(list) && is_built_in(&g->is))
		return err_set(err, SQL_ERR(1064), "%s is built in and has no classifiers",
		               g->is.name);
	if (json_array_size(g->classifiers) + json_array_size(list) > META_CLASSIFIERS_MAX)
		return err_set(err, SQL_ERR(1064), "A resource group has at most %d classifiers",
		               META_CLASSIFIERS_MAX);
	for (size_t i = 0; i < json_array_size(list); i++) {
		_cleanup_json_ json_t *c = json_deep_copy(json_array_get(list, i));
		int rc = meta_classifier_check(c, err);
		if (rc < 0)
			return rc;
		for (size_t k = 0; k < s->groups.n; k++)
			if (s->groups.v[k].is.id != g->is.id &&
			    has_classifier(s->groups.v[k].classifiers, c))
				return err_set(err, SQL_ERR(1064),
				               "Classifier %zu contradicts resource group %s, "
				               "which has one with the same conditions",
				               i + 1, s->groups.v[k].is.name);
		if (has_classifier(g->classifiers, c))
			continue;
		json_object_set_new(c, "id", json_integer((*next_id)++));
		json_array_append(g->classifiers, c);
	}
	return 0;
}

static int drop_classifiers(struct meta_stored_group *g, const json_t *ids, struct err *err)
{
	for (size_t i = 0; i < json_array_size(ids); i++) {
		json_int_t id = json_integer_value(json_array_get(ids, i));
		size_t at = 0;
		while (data_get_int(json_array_get(g->classifiers, at), "id", id) != id)
			at++;
		if (json_array_remove(g->classifiers, at) < 0)
			return err_set(err, SQL_ERR(1064),
			               "Resource group %s has no classifier %lld", g->is.name,
			               (long long)id);
	}
	return 0;
}

/* Takes g's classifiers over. */
static void put(struct meta_state *s, struct meta_stored_group g)
{
	struct meta_stored_group *old = find(s, g.is.name);
	g.stored = true;
	if (old)
		json_decref(old->classifiers);
	*(old ? old : vec_more(&s->groups)) = g;
}

/* The group with what the payload says, if all of that can be. */
static int change(struct meta_state *s, const struct meta_group *was, const json_t *classifiers,
                  const json_t *p, struct err *err)
{
	struct meta_stored_group g = { .is = *was,
		                       .classifiers = classifiers ? json_deep_copy(classifiers)
		                                                  : json_array() };
	int64_t next_id = s->next_id + (was->id == s->next_id);
	int rc = set_properties(&g.is, p, err);
	if (rc == 0)
		rc = check(s, &g.is, data_get_int(p, "cores", 0), err);
	if (rc == 0)
		rc = drop_classifiers(&g, json_object_get(p, "drop"), err);
	if (rc == 0)
		rc = add_classifiers(s, &g, json_object_get(p, "classifiers"), &next_id, err);
	if (rc < 0) {
		json_decref(g.classifiers);
		return rc;
	}
	s->next_id = next_id;
	put(s, g);
	return 0;
}

int meta_apply_create_group(struct meta_state *s, const json_t *p, json_t **ret_result,
                            struct err *err)
{
	struct meta_group g = { .id = s->next_id, .spill_mem_limit_threshold = 1 };
	(void)ret_result;
	int rc = meta_workload_name(p, g.name, err);
	if (rc < 0)
		return rc;
	const struct meta_stored_group *old = find(s, g.name);
	if (old && data_get_bool(p, "if_not_exists", false))
		return 0;
	if (old && (is_built_in(&old->is) || !data_get_bool(p, "or_replace", false)))
		return err_set(err, SQL_ERR(1064), "RESOURCE_GROUP(%s) already exists", g.name);
	if (!old && s->groups.n >= META_GROUPS_MAX)
		return err_set(err, SQL_ERR(1064),
		               "Cannot create the resource group: a cluster has at most %d "
		               "resource groups",
		               META_GROUPS_MAX);
	g.id = old ? old->is.id : g.id;
	return change(s, &g, NULL, p, err);
}

static int missing(const char *name, struct err *err)
{
	return err_set(err, SQL_ERR(1064), "RESOURCE_GROUP(%.64s) does not exist", name);
}

int meta_apply_alter_group(struct meta_state *s, const json_t *p, json_t **ret_result,
                           struct err *err)
{
	const char *name = str_of(data_get_str(p, "name")).p;
	const struct meta_stored_group *g = find(s, name);
	(void)ret_result;
	if (!g)
		return missing(name, err);
	return change(s, &g->is, data_get_bool(p, "drop_all", false) ? NULL : g->classifiers, p,
	              err);
}

int meta_apply_drop_group(struct meta_state *s, const json_t *p, json_t **ret_result,
                          struct err *err)
{
	const char *name = str_of(data_get_str(p, "name")).p;
	struct meta_stored_group *g = find(s, name);
	(void)ret_result;
	if (!g)
		return data_get_bool(p, "if_exists", false) ? 0 : missing(name, err);
	if (is_built_in(&g->is))
		return err_set(err, SQL_ERR(1064), "cannot drop builtin resource group [%s]", name);
	meta_grants_forget_name(s, META_ON_GROUP, 0, name);
	json_decref(g->classifiers);
	s->groups.n--;
	memmove(g, g + 1, (s->groups.n - (size_t)(g - s->groups.v)) * sizeof(*g));
	return 0;
}

/* ---- the state and its snapshot ---- */

void meta_groups_init(struct meta_state *s)
{
	static const struct meta_group built_in[BUILT_IN] = {
		{ 1, META_DEFAULT_GROUP, .mem_limit = 1, .spill_mem_limit_threshold = 1 },
		{ 2, META_MV_GROUP, .cpu_weight = 1, .mem_limit = 1,
		  .spill_mem_limit_threshold = 1 },
	};
	for (size_t i = 0; i < BUILT_IN; i++)
		vec_push(&s->groups, (struct meta_stored_group){ .is = built_in[i] });
}

json_t *meta_group_encode(const struct meta_stored_group *g)
{
	json_t *texts = json_object();
	for (const struct property *p = properties; p < properties + ARRAY_LEN(properties); p++) {
		const void *field = (const char *)&g->is + p->offset;
		json_object_set_new(
			texts, p->name,
			p->max ? json_sprintf("%lld", (long long)*(const int64_t *)field)
			       : json_sprintf("%.17g", *(const double *)field));
	}
	return json_pack("{s:s, s:I, s:s, s:o, s:O}", "k", "group", "id", (json_int_t)g->is.id,
	                 "name", g->is.name, "properties", texts, "classifiers", g->classifiers);
}

int meta_group_decode(struct meta_state *s, const json_t *j, struct err *err)
{
	struct meta_stored_group g = { .classifiers = json_object_get(j, "classifiers") };
	if (meta_workload_name(j, g.is.name, err) < 0 || set_properties(&g.is, j, err) < 0 ||
	    meta_int(j, "id", 1, s->next_id - 1, &g.is.id, err) < 0)
		return -EBADMSG;
	const struct meta_stored_group *old = find(s, g.is.name);
	if (!json_is_array(g.classifiers) || g.is.mem_limit <= 0 ||
	    g.is.spill_mem_limit_threshold <= 0 ||
	    (old ? old->is.id != g.is.id : s->groups.n >= META_GROUPS_MAX))
		return err_set(err, -EBADMSG, "resource group %s is not whole", g.is.name);
	json_incref(g.classifiers);
	put(s, g);
	return 0;
}

bool meta_group(struct meta *m, const char *name, struct meta_group *ret)
{
	const struct meta_stored_group *g = find(&m->state, name);
	if (g)
		*ret = g->is;
	return g != NULL;
}

bool meta_next_group(struct meta *m, size_t *at, struct meta_group *ret,
                     const json_t **ret_classifiers)
{
	if (*at >= m->state.groups.n)
		return false;
	const struct meta_stored_group *g = &m->state.groups.v[(*at)++];
	*ret = g->is;
	if (ret_classifiers)
		*ret_classifiers = g->classifiers;
	return true;
}
