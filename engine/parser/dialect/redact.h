/* Masks passwords and keys in a statement. Every output of statement text goes through here.
 *
 * It works on tokens, so it also covers statements that the grammar rejects. Only secret literals are replaced.
 * Text that cannot be tokenized is masked from the first word that could introduce a secret. Thread: safe. */
#ifndef ROOST_ENGINE_DIALECT_REDACT_H
#define ROOST_ENGINE_DIALECT_REDACT_H

#include "lib/base/buf.h"

#define SQL_REDACTED "******"

/* Appends the redacted statement, truncated to out's maximum, and returns all of out. */
struct str sql_redact(struct str sql, struct buf *out);
/* The same for a statement that is known to be valid. sql_redact() masks all that follows what looks like a missing quote. */
struct str sql_redact_valid(struct str sql, struct buf *out);
/* Either of them for the audit log, which also masks the keys of encryption functions, and property values that are not known to be harmless. */
struct str sql_redact_logged(bool valid, struct str sql, struct buf *out);
/* A copy of the same length in which asterisks replace the secrets, for messages that quote by position; malloc'd. */
char *sql_redact_in_place(struct str sql);
/* Whether the text has a password or key. Masking errs on the safe side; this does not count password_expired = 1. */
bool sql_has_credential(struct str sql);
/* gap: the comments and white space between two tokens. */
bool sql_comment_has_secret(struct str gap);
/* Whether the value of this property must not be shown. */
bool sql_is_secret_property(struct str name, struct str value);

#endif
