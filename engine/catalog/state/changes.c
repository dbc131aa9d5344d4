#include "engine/catalog/state/changes.h"

#include <sys/param.h>

#include "engine/catalog/state/access/account_status.h"
#include "engine/catalog/state/access/login.h"
#include "engine/catalog/state/access/policy.h"
#include "engine/catalog/state/load_job.h"
#include "engine/catalog/state/meta_priv.h"
#include "engine/catalog/state/records.h"
#include "engine/catalog/state/snapshot/stored.h"
#include "lib/data/json.h"

enum effect {
	EVERYTHING,
	ONLY_ROWS,
	NO_DEFINITION, /* The command changes no definition that binding reads. */
	NAMED_TABLES,
	EXTERNAL_TABLE,
	PLACEMENT,
	BY_KIND,
};

static const enum effect of_command[META_COMMAND_COUNT] = {
	[META_COMMIT_LOAD] = ONLY_ROWS,
	[META_REPLACE_ROWS] = ONLY_ROWS,
	[META_COMMIT_ALL] = ONLY_ROWS,
	[META_ABORT_LOAD] = ONLY_ROWS,
	[META_RESERVE_TXNS] = ONLY_ROWS,

	[META_CREATE_DATABASE] = NO_DEFINITION,
	[META_FORGET_DISCARDED] = NO_DEFINITION,
	[META_RESERVE_IDS] = NO_DEFINITION,
	[META_QUORUM] = NO_DEFINITION,
	[META_SET_PASSWORD] = NO_DEFINITION,
	[META_CREATE_USER] = NO_DEFINITION,
	[META_CREATE_ROLE] = NO_DEFINITION,
	[META_DROP_ACCOUNT] = NO_DEFINITION,
	[META_DEFAULT_ROLES] = NO_DEFINITION,
	[META_GRANT] = NO_DEFINITION,
	[META_GRANT_ROLES] = NO_DEFINITION,

	[META_CREATE_TABLE] = NAMED_TABLES,
	[META_CREATE_VIEW] = NAMED_TABLES,
	[META_DROP_TABLE] = NAMED_TABLES,
	[META_DISCARD_TABLE] = NAMED_TABLES,
	[META_RENAME_TABLE] = NAMED_TABLES,
	[META_SWAP_TABLES] = NAMED_TABLES,
	[META_ALTER_TABLE] = NAMED_TABLES,
	[META_ADD_PARTITIONS] = NAMED_TABLES,
	[META_DROP_PARTITIONS] = NAMED_TABLES,
	[META_TRUNCATE_TABLE] = NAMED_TABLES,

	[META_ADD_NODE] = PLACEMENT,
	[META_DROP_NODE] = PLACEMENT,
	[META_SET_NODE] = PLACEMENT,
	[META_SET_REPLICAS] = PLACEMENT,

	[META_DEFINE] = BY_KIND,
	[META_REDEFINE] = BY_KIND,
};

static const struct {
	const char *kind;
	enum effect effect;
} of_kind[] = {
	{ META_OWNER, ONLY_ROWS },
	{ META_TOKEN_TIME, NO_DEFINITION },
	{ META_ACCOUNT_STATUS, NO_DEFINITION },
	{ META_LOAD_JOB, NO_DEFINITION },
	{ META_TASK, NO_DEFINITION },
	{ META_WEB_SESSION, NO_DEFINITION },
	{ META_SAVED_QUERY, NO_DEFINITION },
	{ META_PURGE, NO_DEFINITION },
	{ META_BACKUP, NO_DEFINITION },
	{ META_REPOSITORY, NO_DEFINITION },
	{ META_EXTERNAL_POLICIES, EXTERNAL_TABLE },
};

static enum effect effect_of(const json_t *command)
{
	const char *name = data_text(command, "c");
	enum effect effect = EVERYTHING;
	for (int i = 0; i < META_COMMAND_COUNT; i++)
		if (strcmp(name, meta_command_name((enum meta_command)i)) == 0)
			effect = of_command[i];
	for (size_t i = 0; effect == BY_KIND && i < ARRAY_LEN(of_kind); i++)
		if (data_is(command, "p.kind", of_kind[i].kind))
			effect = of_kind[i].effect;
	return effect;
}

static uint64_t hash_of(const char *db, const char *name)
{
	return str_hash(str_of(name), str_hash(str_of(db), 0));
}

static uint64_t hash_of_table(const char *db, const char *name)
{
	if (!meta_is_external(db))
		return hash_of(db, name);
	autofree char *key = meta_external_policies_key(db, name);
	return hash_of("", key);
}

/* A policy that is attached under one name may protect a table under any other. */
static uint64_t any_external_policy(void)
{
	return hash_of("", "");
}

/* Each half of a name's hash selects a slot. A change writes both, so the older one is closer to the name's last change. */
static _Atomic int64_t *slot(struct meta *m, uint64_t hash, bool high)
{
	return &m->changes.names[(high ? hash >> 32 : hash) % ARRAY_LEN(m->changes.names)];
}

static void note_name(struct meta *m, uint64_t hash)
{
	*slot(m, hash, false) = m->state.applied;
	*slot(m, hash, true) = m->state.applied;
}

static int64_t last_change(struct meta *m, uint64_t hash)
{
	const int64_t low = *slot(m, hash, false), high = *slot(m, hash, true);
	return MIN(low, high);
}

/* Queries of these tables may now be rewritten to the view. */
static void note_sources(struct meta *m, const struct meta_table *view)
{
	struct str rest = data_str(json_object_get(view->properties, META_MV_READS)), line;
	while (rest.len && str_split(&rest, '\n', &line)) {
		for (size_t dot = 0; dot < line.len; dot++) { /* Either name may have one. */
			if (line.p[dot] != '.')
				continue;
			autofree char *db = xstrndup(line.p, dot),
				      *name = xstrndup(line.p + dot + 1, line.len - dot - 1);
			note_name(m, hash_of_table(db, name));
		}
	}
}

/* Returns false if the payload names no table. */
static bool note_tables(struct meta *m, const json_t *payload)
{
	static const char *const fields[] = { "name", "to", "with" };
	const char *db = data_get_str(payload, "db");
	if (!db || !data_get_str(payload, "name"))
		return false;
	for (size_t i = 0; i < ARRAY_LEN(fields); i++) {
		const char *name = data_get_str(payload, fields[i]);
		if (!name)
			continue;
		note_name(m, hash_of(db, name));
		const struct meta_table *t = meta_state_table(&m->state, db, name);
		if (t)
			note_sources(m, t);
	}
	return true;
}

void meta_changes_note(struct meta *m, const json_t *command)
{
	const enum effect effect = effect_of(command);
	const json_t *payload = json_object_get(command, "p");
	enum meta_part part = META_PART_GLOBAL;
	if (effect == ONLY_ROWS)
		return;
	m->ddl_index = m->state.applied;
	if (effect == NO_DEFINITION)
		return;
	if (effect == PLACEMENT) {
		part = META_PART_PLACEMENT;
	} else if (effect == EXTERNAL_TABLE) {
		note_name(m, hash_of("", data_text(payload, "name")));
		if (json_object_size(json_object_get(payload, "is")))
			note_name(m, any_external_policy());
		part = META_PART_TABLES;
	} else if (effect == NAMED_TABLES && note_tables(m, payload)) {
		part = META_PART_TABLES;
	}
	m->changes.parts[part] = m->state.applied;
}

static int64_t or_global(struct meta *m, int64_t index)
{
	const int64_t global = m->changes.parts[META_PART_GLOBAL];
	return MAX(index, global);
}

int64_t meta_part_changed(struct meta *m, enum meta_part part)
{
	return or_global(m, m->changes.parts[part]);
}

int64_t meta_name_changed(struct meta *m, const char *db, const char *name)
{
	const int64_t own = last_change(m, hash_of_table(db, name)),
		      shared = meta_is_external(db) ? last_change(m, any_external_policy()) : 0;
	return or_global(m, MAX(own, shared));
}

int64_t meta_external_changed(struct meta *m, const char *db, const char *name)
{
	return last_change(m, hash_of_table(db, name));
}
