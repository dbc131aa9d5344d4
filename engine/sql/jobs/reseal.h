/* Follows the key files. The leader also encrypts, with the first catalog key, every stored secret that is in clear text or under
 * another key: after an upgrade, a restore or a rotation. It passes rotated object storage keys on to the storage volumes that have
 * none of their own. Thread: a background timer. */
#ifndef ROOST_ENGINE_SQL_JOBS_RESEAL_H
#define ROOST_ENGINE_SQL_JOBS_RESEAL_H

struct meta;
struct sql_reseal;

/* Has read the keys when it returns. If key_file is NULL, the FE derives them from the tokens, and stores them in meta_dir.
 * token_file and s3_json, the built-in storage volume, are borrowed. */
struct sql_reseal *sql_reseal_start(struct meta *m, const char *key_file, const char *token_file,
                                    const char *meta_dir, const char *s3_json);
void sql_reseal_stop(struct sql_reseal *r); /* NULL is fine */

#endif
