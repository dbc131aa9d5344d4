/* TLS on every port of this process, and for its calls to other nodes. Keys, each also read from the environment in capitals:
 *   roost_tls_dir          has tls.crt, tls.key and ca.crt, which are read again for new connections
 *   roost_tls_server_name  a name in the certificate of every node; nodes are not verified by address
 *   roost_tls_mode         off, allowed, preferred or required (the default with a directory)
 * Thread: the configuration's. */
#ifndef ROOST_ENGINE_CONF_TLS_H
#define ROOST_ENGINE_CONF_TLS_H

#include "engine/common/conf/conf.h"
#include "lib/base/tls_mode.h"

int conf_tls_load(const struct conf *c, struct tls_node *ret, struct err *err);

#endif
