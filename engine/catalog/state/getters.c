#include <openssl/evp.h>

#include "engine/catalog/state/snapshot/stored.h"
#include "engine/catalog/state/meta_priv.h"
#include "engine/catalog/state/access/login.h"
#include "engine/catalog/state/history.h"
#include "lib/data/json.h"

bool meta_has_db(struct meta *m, const char *db)
{
	return meta_state_db(&m->state, db) != NULL;
}

int64_t meta_db_id(struct meta *m, const char *db)
{
	const struct meta_db *d = meta_state_db(&m->state, db);
	return d ? d->id : 0;
}

const struct meta_table *meta_table(struct meta *m, const char *db, const char *name)
{
	return meta_state_table(&m->state, db, name);
}

const struct meta_table *meta_table_by_id(struct meta *m, int64_t id)
{
	const struct meta_table *t = meta_state_table_by_id(&m->state, id);
	return t && !t->discarded_ts ? t : NULL;
}

const struct meta_tablet *meta_tablet_by_id(struct meta *m, int64_t id,
                                            const struct meta_table **ret_table)
{
	struct meta_table *t = NULL;
	const struct meta_tablet *tablet = meta_state_tablet(&m->state, id, &t);
	*ret_table = t;
	return tablet;
}

json_t *meta_table_definition(const struct meta_table *t)
{
	json_t *definition = meta_table_encode(t), *column, *columns;
	size_t i;
	json_object_set_new(definition, "properties", json_deep_copy(t->properties));
	/* What loads made is for loads to make. */
	if (t->partitions && data_get_bool(t->partitions->by, "auto", false))
		json_object_set_new(json_object_get(definition, "partitions"), "list",
		                    json_array());
	(void)json_object_del(data_get(definition, "partitions.by"), "bounds");
	columns = json_object_get(definition, "columns");
	json_array_foreach(columns, i, column)(void) json_object_del(column, "past");
	return definition;
}

const struct meta_node *meta_node_by_id(struct meta *m, int64_t id)
{
	return meta_state_node(&m->state, id);
}

const struct meta_node *meta_node_at(struct meta *m, enum meta_role role, const char *host,
                                     int heartbeat_port)
{
	return meta_state_node_at(&m->state, role, host, heartbeat_port);
}

const struct meta_load *meta_load_by_label(struct meta *m, const char *db, const char *label)
{
	return meta_state_load(&m->state, db, label);
}

const char *meta_password_hash(struct meta *m, const char *user)
{
	return meta_state_user(&m->state, user);
}

const char *meta_variable(struct meta *m, const char *name)
{
	return map_get(m->state.variables, name);
}

const char *meta_next_db(struct meta *m, size_t *at)
{
	if (*at < m->state.dbs.n && meta_is_history(m->state.dbs.v[*at].name))
		++*at;
	return *at < m->state.dbs.n ? m->state.dbs.v[(*at)++].name : NULL;
}

const struct meta_table *meta_next_table(struct meta *m, const char *db, size_t *at)
{
	while (*at < m->state.tables.n) {
		const struct meta_table *t = m->state.tables.v[(*at)++];
		if (!t->discarded_ts && (db ? strcmp(t->db, db) == 0 : !meta_is_history(t->db)))
			return t;
	}
	return NULL;
}

/* Every query looks for them, which must not cost a walk over all tables. */
const struct meta_table *meta_next_materialized(struct meta *m, size_t *at)
{
	pthread_mutex_lock(&m->materialized.lock);
	if (m->materialized.ddl_index != m->ddl_index + 1) {
		m->materialized.ddl_index = m->ddl_index + 1;
		m->materialized.ids.n = 0;
		const struct meta_table *t;
		for (size_t i = 0; (t = meta_next_table(m, NULL, &i));)
			if (json_object_get(t->properties, META_MATERIALIZED))
				vec_push(&m->materialized.ids, t->id);
	}
	pthread_mutex_unlock(&m->materialized.lock);
	return *at < m->materialized.ids.n ? meta_table_by_id(m, m->materialized.ids.v[(*at)++])
	                                   : NULL;
}

const struct meta_table *meta_next_stored(struct meta *m, size_t *at)
{
	return *at < m->state.tables.n ? m->state.tables.v[(*at)++] : NULL;
}

const struct meta_node *meta_next_node(struct meta *m, size_t *at)
{
	return *at < m->state.nodes.n ? &m->state.nodes.v[(*at)++] : NULL;
}

const struct meta_load *meta_next_load(struct meta *m, size_t *at)
{
	while (*at < m->state.loads.n &&
	       strcmp(m->state.loads.v[*at]->user, META_COMPACTION_USER) == 0)
		++*at;
	return *at < m->state.loads.n ? m->state.loads.v[(*at)++] : NULL;
}

size_t meta_tablets_on(struct meta *m, int64_t node)
{
	size_t found = 0;
	for (size_t i = 0; i < m->state.tables.n; i++) {
		const struct meta_table *t = m->state.tables.v[i];
		for (size_t k = 0; k < t->n_tablets; k++)
			for (size_t r = 0; r < t->tablets[k].n_replicas; r++)
				found += t->tablets[k].replicas[r] == node;
	}
	return found;
}

/* "*" and the hexadecimal SHA1(SHA1(password)): mysql_native_password's stored form. */
static bool native_hash(const char *password, char out[42])
{
	unsigned char once[EVP_MAX_MD_SIZE], twice[EVP_MAX_MD_SIZE];
	unsigned len = 0;
	if (EVP_Digest(password, strlen(password), once, &len, EVP_sha1(), NULL) != 1 ||
	    EVP_Digest(once, len, twice, &len, EVP_sha1(), NULL) != 1)
		return false;
	out[0] = '*';
	for (unsigned i = 0; i < 20; i++)
		(void)snprintf(out + 1 + (size_t)2 * i, 3, "%02X", twice[i]);
	return true;
}

bool meta_password_ok(struct meta *m, const char *user, const char *password)
{
	char stored[42] = "", given[42];
	meta_rdlock(m);
	const char *hash = meta_password_hash(m, user);
	bool known = hash != NULL;
	(void)snprintf(stored, sizeof(stored), "%s", hash ? hash : "");
	meta_rdunlock(m);
	if (!known || !native_hash(password, given))
		return false;
	if (stored[0] == '\0')
		return password[0] == '\0';
	for (char *c = stored; *c; c++)
		*c = (char)(*c >= 'a' && *c <= 'f' ? *c - 32 : *c);
	return str_eq_secret(str_of(stored), str_of(given));
}

static _Thread_local unsigned read_locks;

/* New readers yield to a waiting commit, which overlapping readers would starve. They do so for a limited time, because they may hold
 * a lock that an earlier reader needs. */
void meta_rdlock(struct meta *m)
{
	enum { YIELDS = 50, YIELD_NS = 100 * 1000 };
	for (int i = 0; !read_locks && m->writer_waits && i < YIELDS; i++)
		(void)nanosleep(&(struct timespec){ .tv_nsec = YIELD_NS }, NULL);
	read_locks++;
	pthread_rwlock_rdlock(&m->lock);
}

void meta_rdunlock(struct meta *m)
{
	read_locks--;
	pthread_rwlock_unlock(&m->lock);
}
