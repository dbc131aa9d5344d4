/* Follows aws_s3_access_key_file and aws_s3_secret_key_file, so that keys rotate without a restart.
 *
 * Modules borrow conf_fe.s3_json at startup, and pass it through conf_s3_latest() where they use its keys. Each version stays valid until
 * conf_s3_unfollow(), so its address identifies it. Thread: conf_s3_latest() is safe and lock-free; the others run on one thread at a time. */
#ifndef ROOST_ENGINE_CONF_S3_KEYS_H
#define ROOST_ENGINE_CONF_S3_KEYS_H

#include "engine/common/conf/conf.h"

/* Borrows both. A process follows one configuration. */
void conf_s3_follow(const struct conf *c, const char *s3_json);
void conf_s3_unfollow(const char *s3_json);

/* After a failure the previous keys stay in use. */
enum { CONF_S3_ROTATED = 1, CONF_S3_NO_FILES = 2 };
int conf_s3_reload(struct err *err);
/* Returns any other pointer than the followed one unchanged, also NULL. */
const char *conf_s3_latest(const char *s3_json);

#endif
