/* Defaults that the AWS SDKs take from the environment. Thread: safe. */
#ifndef ROOST_ENGINE_CONF_AWS_H
#define ROOST_ENGINE_CONF_AWS_H

#include <jansson.h>

#include "lib/base/err.h"
#include "lib/base/str.h"

const char *conf_aws_env(const char *name, const char *absent); /* an empty variable is absent */
/* The named profile of ~/.aws/config and ~/.aws/credentials, or of the files that the SDKs' variables name, as a new object of
 * strings. *ret is NULL if there is no such profile. A file that does not exist is empty. */
int conf_aws_profile(const char *name, json_t **ret, struct err *err);
/* Adds the keys of a section of such a file to *profile, which it creates if the section exists. */
void conf_aws_read_section(struct str text, const char *section, json_t **profile);
const char *conf_aws_region(void);
/* The service's URL in the region's partition; malloc'd. */
char *conf_aws_endpoint(const char *service, const char *region);

#endif
