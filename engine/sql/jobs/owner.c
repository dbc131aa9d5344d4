/* The session in which a task or a load job runs. */
#include "engine/sql/jobs/tasks.h"
#include "engine/sql/session/authorize.h"
#include "engine/sql/session/session_priv.h"
#include "engine/sql/session/vars.h"
#include "lib/data/json.h"

static json_t *saved(const struct map *variables)
{
	_cleanup_json_ json_t *all = json_object();
	const char *name;
	void *text;
	for (size_t at = 0; map_next(variables, &at, &name, &text);)
		if (json_object_set_new(all, name, json_string(text)) < 0)
			return NULL;
	return TAKE_PTR(all);
}

static void restore(json_t *from, struct map *to)
{
	for (void *at = json_object_iter(from); at; at = json_object_iter_next(from, at))
		map_put(to, json_object_iter_key(at),
		        str_dup(str_of(json_string_value(json_object_iter_value(at)))));
}

json_t *sql_owner_of(const struct sql_session *s)
{
	json_t *variables = saved(s->variables);
	json_object_set_new(variables, "sql_dialect", json_string(sql_var_dialect(s)));
	return json_pack("{s:s, s:I, s:o*, s:s, s:o, s:o, s:o*}", "user", s->user, "made",
	                 (json_int_t)s->made, "roles", sql_stored_roles(s), "db", s->db,
	                 "variables", variables, "user_variables", saved(s->user_variables),
	                 "impersonated_by_role", s->impersonated_by_role ? json_true() : NULL);
}

struct sql_session *sql_owner_session(struct sql_server *server, const json_t *owner)
{
	struct sql_session *s = NULL;
	struct err err = ERR_INIT;
	(void)sql_session_new(server, 0, data_text(owner, "user"), "task", &s, &err);
	s->runs_stored = true;
	s->made = data_get_int(owner, "made", 0);
	s->impersonated_by_role = data_get_bool(owner, "impersonated_by_role", false);
	s->roles = json_incref(data_get(owner, "roles"));
	(void)snprintf(s->db, sizeof(s->db), "%s", data_text(owner, "db"));
	restore(data_get(owner, "variables"), s->variables);
	(void)map_del(s->variables, "autocommit");       /* a job commits each statement */
	(void)map_del(s->variables, "sql_select_limit"); /* A check must test all of its rows. */
	restore(data_get(owner, "user_variables"), s->user_variables);
	return s;
}
