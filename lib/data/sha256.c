#include "lib/data/sha256.h"

#include <pthread.h>
#include <stdlib.h>

#include <openssl/evp.h>

static EVP_MD *algorithm;

static void fetch(void)
{
	algorithm = EVP_MD_fetch(NULL, "SHA256", NULL);
}

void data_sha256(struct str bytes, unsigned char out[DATA_SHA256_BYTES])
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;
	(void)pthread_once(&once, fetch);
	if (!algorithm || !EVP_Digest(bytes.p, bytes.len, out, NULL, algorithm, NULL))
		abort(); /* A small allocation has failed. */
}
