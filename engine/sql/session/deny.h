/* The error of sql_may(), for a caller that has made its own check. Thread: the session's, without the catalog's lock. */
#pragma once

#include "engine/sql/session/authorize.h"

/* Fails with error 5203, which names the missing privileges and the session's roles. */
int sql_deny(struct sql_session *s, enum meta_on on, const char *db, const char *name,
             uint64_t any_of, struct err *err);
