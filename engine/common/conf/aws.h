/* Defaults that the AWS SDKs take from the environment. Thread: safe. */
#ifndef ROOST_ENGINE_CONF_AWS_H
#define ROOST_ENGINE_CONF_AWS_H

const char *conf_aws_env(const char *name, const char *absent); /* an empty variable is absent */
const char *conf_aws_region(void);
/* The service's URL in the region's partition; malloc'd. */
char *conf_aws_endpoint(const char *service, const char *region);

#endif
