/* Finds repeated keys, and files that were loaded before, in the converted rows of text files and workbooks. Thread: that of the job. */
#ifndef ROOST_ENGINE_IMPORT_KEYS_H
#define ROOST_ENGINE_IMPORT_KEYS_H

#include "engine/import/import_priv.h"

/* Sets im->keyed and im->unique_keys for an existing table. */
int import_read_table_model(struct import *im, struct err *err);

/* Returns NULL if the job needs no check. The columns of im must not change until the result is freed. */
struct import_keys *import_keys_new(struct import *im);
/* Returns false if the server must compare the keys too, because it reads, completes or converts them. k may be NULL. */
bool import_keys_are_final(const struct import_keys *k);
void import_keys_free(struct import_keys *k);
DEFINE_CLEANUP(struct import_keys, import_keys_free)
void import_keys_add(struct import_keys *k, const struct import_rows *r, int64_t line);
/* Adds a problem if a key is repeated. Call it after the last row. */
void import_keys_check(struct import_keys *k);

/* repeat.c: call the first function after each converted row, and the second after a file's last row. The second adds a problem if the table
 * already has the sampled rows. */
void import_repeat_sample(struct import_rows *r);
void import_repeat_check(const struct import_rows *r);

#endif
