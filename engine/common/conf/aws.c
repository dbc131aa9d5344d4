#include "engine/common/conf/aws.h"

#include "lib/base/mem.h"
#include "lib/base/str.h"

const char *conf_aws_env(const char *name, const char *absent)
{
	const char *value = getenv(name);
	return value && *value ? value : absent;
}

const char *conf_aws_region(void)
{
	return conf_aws_env("AWS_REGION", conf_aws_env("AWS_DEFAULT_REGION", "us-east-1"));
}

char *conf_aws_endpoint(const char *service, const char *region)
{
	static const struct {
		const char *prefix, *suffix, *dual_stack;
	} partitions[] = { { "cn-", "amazonaws.com.cn", "api.amazonwebservices.com.cn" },
		           { "eusc-", "amazonaws.eu", "api.amazonwebservices.eu" },
		           { "", "amazonaws.com", "api.aws" } };
	bool fips = str_caseeqs(str_of(getenv("AWS_USE_FIPS_ENDPOINT")), "true"),
	     dual = str_caseeqs(str_of(getenv("AWS_USE_DUALSTACK_ENDPOINT")), "true"),
	     s3 = strcmp(service, "s3") == 0;
	size_t i = 0;
	while (!str_starts(str_of(region), partitions[i].prefix))
		i++;
	if (strcmp(service, "sts") == 0 && str_starts(str_of(region), "us-gov-"))
		fips = false; /* its only endpoint there is validated */
	return xasprintf("https://%s%s%s.%s.%s", service, fips ? "-fips" : "",
	                 dual && s3 ? ".dualstack" : "", region,
	                 dual && !s3 ? partitions[i].dual_stack : partitions[i].suffix);
}
