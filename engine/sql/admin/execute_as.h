/* EXECUTE AS: finds the person, checks IMPERSONATE, and gives the session to that account. Thread: the session's. */
#pragma once

#include "engine/sql/session/run.h"

int sql_execute_as(struct sql_session *s, const struct sql_rights *r, struct err *err);
