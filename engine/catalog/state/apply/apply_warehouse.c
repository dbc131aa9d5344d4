/* Warehouses: named sets of compute nodes. */
#include <errno.h>
#include <string.h>

#include "engine/catalog/state/meta_priv.h"
#include "lib/data/json.h"

int meta_workload_name(const json_t *p, char ret[META_WORKLOAD_NAME], struct err *err)
{
	struct str name = str_of(data_get_str(p, "name"));
	if (!name.len || name.len >= META_WORKLOAD_NAME ||
	    name.p[strspn(name.p,
	                  "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_")])
		return err_set(err, SQL_ERR(1064), "The name must be 1 to %d letters, digits and _",
		               META_WORKLOAD_NAME - 1);
	memcpy(ret, name.p, name.len + 1);
	return 0;
}

int64_t meta_state_warehouse(const struct meta_state *s, const char *name, struct err *err)
{
	if (!name || strcmp(name, META_DEFAULT_WAREHOUSE) == 0)
		return 0;
	for (size_t i = 0; i < s->warehouses.n; i++)
		if (strcmp(s->warehouses.v[i].name, name) == 0)
			return s->warehouses.v[i].id;
	return err_set(err, SQL_ERR(1064), "Warehouse name: %.64s not exist.", name);
}

static int add(struct meta_state *s, const json_t *p, int64_t id, struct err *err)
{
	struct meta_warehouse w = { .id = id };
	int rc = meta_workload_name(p, w.name, err);
	if (rc < 0)
		return rc;
	if (meta_state_warehouse(s, w.name, NULL) >= 0)
		return data_get_bool(p, "if_not_exists", false)
		               ? 0
		               : err_set(err, SQL_ERR(1064), "Warehouse %s already exists.",
		                         w.name);
	if (s->warehouses.n >= META_WAREHOUSES_MAX)
		return err_set(err, SQL_ERR(1064),
		               "Cannot create the warehouse: a cluster has at most %d warehouses",
		               META_WAREHOUSES_MAX);
	vec_push(&s->warehouses, w);
	s->next_id += id == s->next_id;
	return 0;
}

int meta_apply_create_warehouse(struct meta_state *s, const json_t *p, json_t **ret_result,
                                struct err *err)
{
	(void)ret_result;
	return add(s, p, s->next_id, err);
}

int meta_warehouse_decode(struct meta_state *s, const json_t *j, struct err *err)
{
	int64_t id = 0;
	int rc = meta_int(j, "id", 1, s->next_id - 1, &id, err);
	return rc < 0 ? rc : add(s, j, id, err);
}

int meta_apply_drop_warehouse(struct meta_state *s, const json_t *p, json_t **ret_result,
                              struct err *err)
{
	int64_t id = meta_state_warehouse(s, data_get_str(p, "name"), err);
	size_t nodes = 0, warehouses = 0;
	(void)ret_result;
	if (id < 0)
		return data_get_bool(p, "if_exists", false) ? 0 : (int)id;
	if (id == 0)
		return err_set(err, SQL_ERR(1064), "Can't drop the " META_DEFAULT_WAREHOUSE);
	for (size_t i = 0; i < s->nodes.n; i++) {
		if (s->nodes.v[i].warehouse == id)
			free(s->nodes.v[i].host);
		else
			s->nodes.v[nodes++] = s->nodes.v[i];
	}
	s->nodes.n = nodes;
	for (size_t i = 0; i < s->warehouses.n; i++)
		if (s->warehouses.v[i].id != id)
			s->warehouses.v[warehouses++] = s->warehouses.v[i];
	s->warehouses.n = warehouses;
	return 0;
}

int meta_warehouse_id(struct meta *m, const char *name, int64_t *ret, struct err *err)
{
	meta_rdlock(m);
	int64_t id = meta_state_warehouse(&m->state, name, err);
	meta_rdunlock(m);
	if (id < 0)
		return (int)id;
	*ret = id;
	return 0;
}

size_t meta_warehouses(struct meta *m, struct meta_warehouse out[META_WAREHOUSES_MAX + 1])
{
	size_t n = 1;
	out[0] = (struct meta_warehouse){ 0, META_DEFAULT_WAREHOUSE };
	meta_rdlock(m);
	for (; n <= m->state.warehouses.n; n++)
		out[n] = m->state.warehouses.v[n - 1];
	meta_rdunlock(m);
	return n;
}
