/* Defaults that the AWS SDKs take from the environment. Thread: safe. */
#ifndef ROOST_ENGINE_CONF_AWS_H
#define ROOST_ENGINE_CONF_AWS_H

#include <jansson.h>

#include "lib/base/err.h"
#include "lib/base/str.h"

/* An empty variable counts as absent. */
const char *conf_aws_env(const char *name, const char *absent);
/* Returns the profile that the environment names, or NULL. */
const char *conf_aws_profile_name(void);
/* Returns the named profile of ~/.aws/config and ~/.aws/credentials, or of the files that the SDKs' variables name, as a new object of strings.
 * *ret is NULL if there is no such profile. A missing file counts as empty. */
int conf_aws_profile(const char *name, json_t **ret, struct err *err);
/* Adds the keys of a section of such a file to *profile, which it creates if the section exists.
 * Returns 0, or the number of the first line that is invalid or that the SDKs read in different ways. */
size_t conf_aws_read_section(struct str text, const char *section, json_t **profile);
const char *conf_aws_region(void);
/* Returns the service's URL in the region's partition, as a new string. */
char *conf_aws_endpoint(const char *service, const char *region);

#endif
