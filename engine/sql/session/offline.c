#include "engine/sql/session/offline.h"

#include <stdatomic.h>

#include "engine/catalog/state/external.h"
#include "engine/catalog/state/snapshot/transfer.h"
#include "lib/data/json.h"

enum { SERVER_OFFLINE_MODE = 3032 };

static atomic_bool awaits_restore;

void sql_offline_until_restored(void)
{
	awaits_restore = true;
}

bool sql_is_offline(struct meta *m)
{
	if (!awaits_restore)
		return false;
	_cleanup_json_ json_t *origins = meta_definitions(m, META_ORIGIN);
	if (json_array_size(origins) || meta_check_unused(m, &(struct err)ERR_INIT) < 0)
		awaits_restore = false;
	return awaits_restore;
}

static bool runs_offline(enum sql_statement_kind kind)
{
	static const enum sql_statement_kind kinds[] = {
		SQL_STATEMENT_SET,        SQL_STATEMENT_SHOW,    SQL_STATEMENT_ALTER_SYSTEM,
		SQL_STATEMENT_BLACKLIST,  SQL_STATEMENT_KILL,    SQL_STATEMENT_RIGHTS,
		SQL_STATEMENT_WORKLOAD,   SQL_STATEMENT_RESTORE, SQL_STATEMENT_REPOSITORY,
		SQL_STATEMENT_SET_CONFIG, SQL_STATEMENT_VOLUME,  SQL_STATEMENT_COMMIT,
		SQL_STATEMENT_ROLLBACK,   SQL_STATEMENT_NOTHING, SQL_STATEMENT_INTEGRATION
	};
	for (size_t i = 0; i < ARRAY_LEN(kinds); i++)
		if (kinds[i] == kind)
			return true;
	return false;
}

int sql_check_online(struct meta *m, const struct sql_statement *st, struct err *err)
{
	if (!sql_is_offline(m) || (st && runs_offline(st->kind)))
		return 0;
	return err_set(err, SQL_ERR(SERVER_OFFLINE_MODE),
	               "The cluster is offline until it is restored from its backup");
}
