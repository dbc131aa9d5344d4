/* SHA-256 for hot paths: OpenSSL's SHA256() looks up the algorithm at each call, which costs more than hashing a statement. Thread: safe. */
#pragma once

#include "lib/base/str.h"

enum { DATA_SHA256_BYTES = 32 };

void data_sha256(struct str bytes, unsigned char out[DATA_SHA256_BYTES]);
