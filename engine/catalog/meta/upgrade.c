#include "engine/catalog/meta/upgrade.h"

#include <errno.h>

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
	return hold ? lower(FEATURE_LEVEL_SUPPORTED, hold) : FEATURE_LEVEL_SUPPORTED;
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
	*ret_r = json_pack("{s:i, s:i}", "level", meta_upgrade_limit(m), "min", FEATURE_LEVEL_MIN);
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

struct meta_upgrade_survey meta_upgrade_survey(struct meta *m, struct buf *waiting_for)
{
	autofree struct meta_frontend *all = xcalloc(META_FRONTENDS_MAX, sizeof(*all));
	_cleanup_json_ json_t *question = json_object(), *answers = json_array();
	struct meta_upgrade_survey s = { .limit = meta_upgrade_limit(m), .complete = true };
	meta_ask_others(m, "level", question, deadline_in(ASK_MS), add_answer, answers);
	for (size_t i = 0, n = meta_frontends(m, all); i < n; i++) {
		bool answered = all[i].self || !all[i].id;
		DATA_EACH(answer, answers) {
			answered |= data_get_int(answer, "id", 0) == all[i].id;
			s.limit = lower(s.limit, data_get_int(answer, "level", 0));
			s.older |= !json_object_get(answer, "min");
		}
		s.complete &= answered;
		s.silent |= !answered && all[i].alive;
		if (!answered && waiting_for)
			(void)buf_addf(waiting_for, "%sFE %s:%d", waiting_for->len ? ", " : "",
			               all[i].host, all[i].edit_log_port);
	}
	return s;
}

int meta_upgrade_check_hold(int limit, struct err *err)
{
	if (limit >= FEATURE_LEVEL_MIN)
		return 0;
	return err_set(err, -ENOTSUP,
	               "this release needs feature level %d, but " META_LEVEL_HOLD " is %d: "
	               "remove the hold, then " FEATURE_LEVEL_WAYS,
	               FEATURE_LEVEL_MIN, limit);
}

int meta_upgrade_to(struct meta *m, int level, struct err *err)
{
	int rc = meta_submit(m, META_RAISE_LEVEL, json_pack("{s:i}", "level", level), NULL, err);
	if (rc == 0)
		log_info("feature_level=%d", level);
	return rc;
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
	return meta_upgrade_to(m, level, err);
}
