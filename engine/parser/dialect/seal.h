/* Finds the secrets in statements and definitions, and replaces them by sealed values (catalog/state/access/secret.h).
 * Unlike redact.h, it touches only properties, never a literal that could be data. Thread: safe. */
#ifndef ROOST_ENGINE_PARSER_DIALECT_SEAL_H
#define ROOST_ENGINE_PARSER_DIALECT_SEAL_H

#include <jansson.h>

#include "lib/base/buf.h"
#include "lib/base/err.h"

bool sql_mentions_files(struct str sql); /* a quick test before the following */
/* Appends the text with the secrets of each FILES() sealed, and comments with secrets masked; hints stay.
 * False, and out is undefined, if that changes nothing. */
bool sql_seal_files(struct str sql, struct buf *out);
/* In place, for the `is` of a definition: its lists of properties, its statements, and a storage volume's S3 object. */
void sql_seal_definition(json_t *is);
/* 1064 if the properties of a FILES() are malformed, so that its secrets cannot be found. For text that is stored unparsed. */
int sql_check_files(struct str sql, struct err *err);
/* 1064 if a hint has a FILES() with secrets. For text that is stored. */
int sql_check_hints(struct str sql, struct err *err);
/* 1064 if a literal is a sealed value. Otherwise a copy of the catalog would let any user work with its credentials. */
int sql_reject_sealed(struct str sql, struct err *err);
/* For an ALTER of stored properties: a new address must come with every stored secret, which could otherwise be sent to any server. */
int sql_check_new_address(json_t *stored, json_t *given, struct err *err);

#endif
