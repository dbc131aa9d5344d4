/* Repositories as the catalog knows them. Thread: the session's. */
#ifndef ROOST_ENGINE_SQL_REPOSITORY_H
#define ROOST_ENGINE_SQL_REPOSITORY_H

#include "engine/cluster/backup/repository.h"
#include "engine/sql/session/run.h"

struct sql_repository {
	struct backup_place place;
	char *s3_json, *path;
	bool read_only;
};
/* For a user with the right REPOSITORY. *ret is zeroed by the caller, and cleared also after a failure. */
int sql_repository_open(struct sql_session *s, const char *name, struct sql_repository *ret,
                        struct err *err);
void sql_repository_clear(struct sql_repository *r);

#endif
