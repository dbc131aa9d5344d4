#include "engine/catalog/state/access/protected_name.h"
#include "engine/catalog/state/state.h"

#include "engine/catalog/state/open_txn.h"
#include "engine/catalog/state/level.h"
#include "engine/catalog/state/access/account_status.h"
#include "lib/data/json.h"

int meta_apply_create_database(struct meta_state *s, const json_t *p, json_t **ret_result,
                               struct err *err)
{
	const char *name = meta_name(p, "name", err);
	if (!name)
		return SQL_ERR(1064);
	const struct meta_db *there = meta_state_db(s, name);
	if (there && !data_get_bool(p, "if_not_exists", false))
		return err_set(err, SQL_ERR(1007), "Can't create database '%s'; database exists",
		               name);
	int64_t id = there ? there->id : s->next_id++;
	if (!there)
		meta_state_add_db(s, id, name);
	*ret_result = json_pack("{s:I}", "id", (json_int_t)id);
	return 0;
}

int meta_apply_drop_database(struct meta_state *s, const json_t *p, json_t **ret_result,
                             struct err *err)
{
	const char *name = meta_name(p, "name", err);
	if (!name)
		return SQL_ERR(1064);
	struct meta_db *db = meta_state_db(s, name);
	if (!db && !data_get_bool(p, "if_exists", false))
		return err_set(err, SQL_ERR(1008),
		               "Can't drop database '%s'; database doesn't exist", name);
	*ret_result = json_object();
	if (!db)
		return 0;
	meta_name_vacate(s, name, NULL);
	for (size_t i = s->tables.n; i > 0; i--)
		if (strcmp(s->tables.v[i - 1]->db, name) == 0)
			meta_state_drop_table(s, s->tables.v[i - 1]);
	meta_grants_forget_db(s, db->id);
	meta_definitions_forget_db(s, db->id);
	meta_state_drop_db(s, name);
	return 0;
}

bool meta_is_hash(const char *hash)
{
	return hash && (!*hash || strcmp(hash, META_BY_CERTIFICATE) == 0 ||
	                str_starts(str_of(hash), META_BY_JWT) ||
	                str_starts(str_of(hash), META_BY_INTEGRATION) ||
	                (strlen(hash) == 41 && hash[0] == '*' &&
	                 strspn(hash + 1, "0123456789ABCDEFabcdef") == 40));
}

static void remove_groups(json_t *roles)
{
	for (size_t i = json_array_size(roles); i--;)
		if (str_starts(data_str(json_array_get(roles, i)), META_GROUP_ROLE))
			json_array_remove(roles, i);
}

/* No later token will remove these groups. */
static void forget_tokens(struct meta_state *s, const char *user)
{
	const struct meta_account *a = meta_state_account(s, user, false);
	const bool had_token =
		json_object_del(json_object_get(s->definitions, META_TOKEN_TIME), user) == 0;
	if (a && (had_token || meta_state_group_source(s, user) != META_GROUPS_NONE)) {
		remove_groups(a->roles);
		remove_groups(a->defaults);
	}
}

int meta_apply_set_password(struct meta_state *s, const json_t *p, json_t **ret_result,
                            struct err *err)
{
	const char *user = meta_name(p, "user", err);
	const char *hash = data_get_str(p, "hash");
	if (!user)
		return SQL_ERR(1064);
	if (!meta_state_user(s, user))
		return err_set(err, SQL_ERR(1133), "Can't find any matching row for user '%s'",
		               user);
	if (!meta_is_hash(hash))
		return err_set(err, SQL_ERR(1372),
		               "Password hash should be a 41-digit hexadecimal number");
	if (s->level >= META_LEVEL_17 && !str_starts(str_of(hash), META_BY_JWT))
		forget_tokens(s, user);
	json_object_del(meta_state_status(s, user), "entry");
	json_object_del(meta_state_status(s, user), "subjects");
	if (!str_starts(str_of(hash), META_BY_INTEGRATION))
		json_object_del(meta_state_status(s, user), "suspended");
	meta_state_set_user(s, user, hash);
	*ret_result = json_object();
	return 0;
}

int meta_apply_set_variable(struct meta_state *s, const json_t *p, json_t **ret_result,
                            struct err *err)
{
	enum { VALUE_MAX = 4096, VARIABLES_MAX = 1000 };
	const char *name = meta_name(p, "name", err);
	const char *value = data_get_str(p, "value");
	if (!name)
		return SQL_ERR(1064);
	if (!value || strlen(value) > VALUE_MAX)
		return err_set(err, SQL_ERR(1231),
		               "Variable '%s' requires a string of at most %d bytes", name,
		               VALUE_MAX);
	if (!map_get(s->variables, name) && map_count(s->variables) >= VARIABLES_MAX)
		return err_set(err, SQL_ERR(1231),
		               "Cannot set the variable: at most %d global variables can be stored",
		               VARIABLES_MAX);
	map_put(s->variables, name, xstrdup(value));
	*ret_result = json_object();
	return 0;
}

int meta_apply_found(struct meta_state *s, const json_t *p, json_t **ret_result, struct err *err)
{
	int64_t id = 0, level = s->level;
	if (s->cluster_id)
		return err_set(err, SQL_ERR(1105), "the cluster is founded already");
	int rc = meta_int(p, "cluster_id", 1, INT32_MAX, &id, err);
	if (rc == 0 && json_object_get(p, "level"))
		rc = meta_int(p, "level", s->level, META_STATE_VERSION, &level, err);
	if (rc < 0)
		return rc;
	s->level = (int)level;
	s->cluster_id = id;
	meta_state_set_user(s, "root", "");
	/* An older catalog may have clients that never commit, so its administrator decides. */
	if (s->level >= META_LEVEL_21)
		map_put(s->variables, "roost_driver_transactions", xstrdup("true"));
	*ret_result = json_object();
	return 0;
}

int meta_apply_reserve_txns(struct meta_state *s, const json_t *p, json_t **ret_result,
                            struct err *err)
{
	int64_t n = 0;
	int rc = meta_int(p, "n", 1, 1000000, &n, err);
	if (rc < 0)
		return rc;
	*ret_result = json_pack("{s:I}", "from", (json_int_t)s->next_txn);
	meta_state_reserve_txn(s, p, *ret_result);
	s->next_txn += n;
	return 0;
}
