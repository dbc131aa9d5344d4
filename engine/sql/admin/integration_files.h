/* Security integrations and group providers from mounted Secrets: DIR/integrations/NAME and DIR/group-providers/NAME have a file for
 * each property, and optionally the trust store ca.crt. Thread: safe. */
#pragma once

#include "engine/catalog/state/meta.h"

/* Before the first statement. dir is borrowed, and may be NULL. */
void sql_integration_files_configure(const char *dir);
bool sql_integration_files_define(const char *kind, const char *name);
/* Stores the definitions that differ from the catalog's. An invalid one is reported as a background job's failure, and skipped. */
void sql_integration_files_apply(struct meta *m);
