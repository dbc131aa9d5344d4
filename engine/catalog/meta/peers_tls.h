/* The key with which FEs authenticate each other. It is derived from the cluster's token, so nothing else has to be stored,
 * renewed or distributed. Ed25519, with a deterministic certificate that never expires.
 *
 * Thread: safe. The token file is read on each call. Its first token gives this FE's key, and all its tokens are trusted. */
#ifndef ROOST_ENGINE_META_PEERS_TLS_H
#define ROOST_ENGINE_META_PEERS_TLS_H

#include <stdint.h>

#include "lib/base/buf.h"
#include "lib/base/err.h"
#include "lib/base/str.h"

#define META_PEERS_NAME "roost-fe" /* in the certificate */

struct meta_peers_tls;
/* path: of a file for key and certificate, which a server reads. */
int meta_peers_tls_open(const char *token_file, const char *path, struct meta_peers_tls **ret,
                        struct err *err);
void meta_peers_tls_close(struct meta_peers_tls *t);
/* The first token into token, what is trusted into ca; returns the version of both: another one when the file has changed. */
uint64_t meta_peers_tls_read(struct meta_peers_tls *t, struct buf *token, struct buf *ca);

/* Key and certificate as PEM. */
int meta_peers_tls_make(struct str token, struct buf *key, struct buf *cert, struct err *err);

#endif
