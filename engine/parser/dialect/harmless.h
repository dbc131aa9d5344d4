/* The property values that the audit log may keep. Thread: safe. */
#ifndef ROOST_ENGINE_DIALECT_HARMLESS_H
#define ROOST_ENGINE_DIALECT_HARMLESS_H

#include "lib/base/str.h"

/* False for an unknown name, which may be a misspelled secret, and for an address with a user or with parameters. */
bool sql_is_harmless_property(struct str name, struct str value);

#endif
