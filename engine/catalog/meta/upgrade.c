#include "engine/catalog/meta/upgrade.h"

#include "engine/catalog/meta/forward.h"
#include "engine/catalog/state/frontends.h"
#include "engine/catalog/state/level.h"
#include "engine/catalog/state/meta_priv.h"
#include "lib/base/log.h"
#include "lib/data/json.h"

enum { ASK_MS = 3000 };

static int lower(int level, int64_t other)
{
	return other < level ? (int)other : level;
}

int meta_upgrade_configured_hold(const struct meta *m)
{
	return m->config.level_hold;
}

int meta_upgrade_limit(struct meta *m)
{
	int64_t hold = 0;
	meta_rdlock(m);
	if (str_to_i64(str_of(meta_variable(m, "roost.config." META_LEVEL_HOLD)), &hold) < 0)
		hold = m->config.level_hold;
	meta_rdunlock(m);
	return !hold                  ? FEATURE_LEVEL_SUPPORTED
	       : hold < META_LEVEL_11 ? META_LEVEL_11
	                              : lower(FEATURE_LEVEL_SUPPORTED, hold);
}

bool meta_upgrade_is_held(struct meta *m)
{
	int level = meta_level(m);
	return level < FEATURE_LEVEL_SUPPORTED && meta_upgrade_limit(m) <= level;
}

int meta_upgrade_report(struct meta *m, const json_t *p, json_t **ret_r, struct err *err)
{
	autofree struct meta_frontend *all = xcalloc(META_FRONTENDS_MAX, sizeof(*all));
	(void)p;
	(void)err;
	*ret_r = json_pack("{s:i}", "level", meta_upgrade_limit(m));
	for (size_t i = 0, n = meta_frontends(m, all); i < n; i++)
		if (all[i].self)
			json_object_set_new(*ret_r, "id", json_integer(all[i].id));
	return 0;
}

static bool add_answer(void *answers, const json_t *r)
{
	json_array_append_new(answers, json_deep_copy(r));
	return false;
}

/* Older releases do not know the question, so they count like an FE that is down. */
struct meta_upgrade_survey meta_upgrade_survey(struct meta *m, struct buf *waiting_for)
{
	autofree struct meta_frontend *all = xcalloc(META_FRONTENDS_MAX, sizeof(*all));
	_cleanup_json_ json_t *question = json_object(), *answers = json_array();
	struct meta_upgrade_survey s = { meta_upgrade_limit(m), true };
	meta_ask_others(m, "level", question, deadline_in(ASK_MS), add_answer, answers);
	for (size_t i = 0, n = meta_frontends(m, all); i < n; i++) {
		bool answered = all[i].self || !all[i].id;
		DATA_EACH(answer, answers) {
			answered |= data_get_int(answer, "id", 0) == all[i].id;
			s.limit = lower(s.limit, data_get_int(answer, "level", 0));
		}
		s.complete &= answered;
		if (!answered && waiting_for)
			(void)buf_addf(waiting_for, "%sFE %s:%d", waiting_for->len ? ", " : "",
			               all[i].host, all[i].edit_log_port);
	}
	return s;
}

/* The release of format 12 must be able to read the rise to 12: it is a command of that version which changes nothing else. */
static json_t *rise_to(int level)
{
	if (level == META_LEVEL_12)
		return json_pack("{s:s, s:{s:b}, s:i}", "c", meta_command_name(META_REDEFINE), "p",
		                 "if_exists", 1, "v", level);
	return json_pack("{s:s, s:{s:i}, s:i}", "c", meta_command_name(META_RAISE_LEVEL), "p",
	                 "level", level, "v", level);
}

int meta_upgrade(struct meta *m, int workers_level, struct err *err)
{
	int level = lower(meta_upgrade_limit(m), workers_level);
	if (level <= meta_level(m))
		return 0;
	const struct meta_upgrade_survey frontends = meta_upgrade_survey(m, NULL);
	level = lower(level, frontends.limit);
	if (!frontends.complete || level <= meta_level(m))
		return 0;
	_cleanup_json_ json_t *command = rise_to(level);
	int rc = meta_submit_command(m, 0, command, NULL, err);
	if (rc == 0)
		log_info("feature_level=%d", level);
	return rc;
}
