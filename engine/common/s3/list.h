/* Resuming a listing. Threads, retries and errors are as in s3.h. */
#ifndef ROOST_ENGINE_S3_LIST_H
#define ROOST_ENGINE_S3_LIST_H

#include "engine/common/s3/s3.h"

/* s3_list() that may omit the keys up to `after`. A directory omits none. */
int s3_list_after(struct s3_client *c, const struct s3_target *t, const char *prefix,
                  const char *after, const struct s3_wait *wait, s3_xml_entry_fn fn, void *arg,
                  struct err *err);

#endif
