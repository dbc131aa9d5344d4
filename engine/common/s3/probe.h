/* Checks with one empty listing that a prefix can be reached with the target's credentials. Thread: safe. */
#pragma once

#include "engine/common/s3/s3.h"

enum s3_access { S3_ACCESSIBLE, S3_REFUSED, S3_UNREACHABLE };

struct s3_probe {
	enum s3_access access;
	/* The cause omits the server's free text, which could repeat a credential or differ with each request. */
	char cause[96];
};

/* After a failure, err has the whole message. */
struct s3_probe s3_probe(const struct s3_target *t, const char *prefix, const struct s3_wait *wait,
                         struct err *err);
