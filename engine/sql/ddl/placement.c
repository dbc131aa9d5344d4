#include "engine/sql/ddl/placement.h"

#include <string.h>

#include "engine/cluster/nodes/location.h"
#include "engine/common/sqlerr.h"
#include "lib/data/json.h"

/* For each bucket the least loaded backends of the best locations, each at most once. */
static json_t *least_loaded(struct cluster_node *nodes, const struct cluster_label *labels,
                            size_t n, const struct sql_placement *p)
{
	json_t *places = json_array();
	autofree bool *used = xcalloc(n + 1, sizeof(*used));
	for (int64_t b = 0; b < p->buckets; b++) {
		json_t *list = json_array();
		const char *taken[META_REPLICAS_MAX] = { 0 };
		memset(used, 0, n * sizeof(*used));
		for (size_t r = 0; r < (size_t)p->replicas; r++) {
			size_t best = 0, least = SIZE_MAX;
			for (size_t i = 0; i < n; i++) {
				size_t cost = cluster_location_cost(p->location, labels[i].text,
				                                    taken, r);
				if (used[i] || cost > least ||
				    (cost == least && nodes[i].tablets >= nodes[best].tablets))
					continue;
				best = i;
				least = cost;
			}
			used[best] = true;
			taken[r] = labels[best].text;
			nodes[best].tablets++;
			json_array_append_new(list, json_integer(nodes[best].id));
		}
		json_array_append_new(places, list);
	}
	return places;
}

/* Backends in turn: the same for every table with as many buckets, so that equal buckets of two tables meet. */
static json_t *in_turn(const struct cluster_node *nodes, size_t n, int64_t buckets,
                       int64_t replicas)
{
	json_t *places = json_array();
	for (int64_t b = 0; b < buckets; b++) {
		json_t *list = json_array();
		for (int64_t r = 0; r < replicas; r++)
			json_array_append_new(list, json_integer(nodes[(size_t)(b + r) % n].id));
		json_array_append_new(places, list);
	}
	return places;
}

json_t *sql_places_of(const struct meta_table *t)
{
	json_t *places = json_array();
	for (size_t i = 0; i < t->n_tablets; i++) {
		json_t *list = json_array();
		for (size_t r = 0; r < t->tablets[i].n_replicas; r++)
			json_array_append_new(list, json_integer(t->tablets[i].replicas[r]));
		json_array_append_new(places, list);
	}
	return places;
}

/* StarRocks' words. */
static int check_group(const struct sql_placement *p, const struct meta_table *t, struct err *err)
{
	if (t->buckets != p->buckets)
		return err_set(err, SQL_ERR(1064),
		               "Colocate tables must have same bucket num: %lld should be %d",
		               (long long)p->buckets, t->buckets);
	if (t->replication_num != p->replicas)
		return err_set(err, SQL_ERR(1064),
		               "Colocate tables must have same replication num: %lld should be %d",
		               (long long)p->replicas, t->replication_num);
	if (t->n_distribution != p->n_distribution)
		return err_set(
			err, SQL_ERR(1064),
			"Colocate tables distribution columns size must be same: %zu should be "
			"%zu",
			p->n_distribution, t->n_distribution);
	return 0;
}

static const struct meta_table *member_of(struct meta *m, const char *db, const char *group)
{
	size_t at = 0;
	for (const struct meta_table *t; group && (t = meta_next_table(m, db, &at));)
		if (data_is(t->properties, "colocate_with", group))
			return t;
	return NULL;
}

void sql_take_group_replicas(struct meta *m, const char *db, const char *group, int64_t *replicas)
{
	meta_rdlock(m);
	const struct meta_table *t = member_of(m, db, group);
	if (t)
		*replicas = t->replication_num;
	meta_rdunlock(m);
}

int sql_place_tablets(struct meta *m, const struct sql_placement *p, struct cluster_node *nodes,
                      size_t n, json_t **ret, struct err *err)
{
	meta_rdlock(m);
	const struct meta_table *t = member_of(m, p->db, p->group);
	const int rc = t ? check_group(p, t, err) : 0;
	*ret = t && rc == 0 ? sql_places_of(t) : NULL;
	meta_rdunlock(m);
	if (rc == 0 && !*ret && (uint64_t)p->replicas > n)
		return err_set(err, SQL_ERR(1064),
		               "replication_num is %lld, but only %zu backends are alive; lower it "
		               "or add BEs",
		               (long long)p->replicas, n);
	if (rc < 0 || *ret)
		return rc;
	autofree struct cluster_label *labels = cluster_labels(m, nodes, n);
	bool everywhere = n && p->buckets >= (int64_t)n, labelled = false;
	for (size_t i = 0; everywhere && i < n; i++) {
		labelled |= *labels[i].text != '\0';
		nodes[i].tablets = 0; /* tables with as many buckets are placed alike */
	}
	*ret = everywhere && !labelled ? in_turn(nodes, n, p->buckets, p->replicas)
	                               : least_loaded(nodes, labels, n, p);
	return 0;
}
