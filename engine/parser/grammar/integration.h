/* CREATE, ALTER and DROP of security integrations and group providers. Thread: plain values. */
#pragma once

#include "engine/parser/grammar/statement.h"

/* False for any other statement; otherwise p->rc is the result. */
bool sql_parse_integration(struct sql_parser *p, struct sql_statement *st);
